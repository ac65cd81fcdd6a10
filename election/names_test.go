package election

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/test/tier"
)

func TestNoHostJoinsUnderTheNameOfALivingMember(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 2, defaultDetect)
		double := newHost(t, w, 3, defaultDetect)
		for _, name := range []string{"vm1", "vm2", "VM1"} {
			double.cfg.Name = name
			double.start()
			if _, err := double.join(hosts[0]); err == nil || !strings.Contains(err.Error(), "is taken by a running member at 10.11.12.") {
				t.Errorf("%s: %v", name, err)
			}
			if err := double.halt(); err != nil {
				t.Fatal(err)
			}
		}
		if got := len(hosts[0].node.Status().Members); got != 2 {
			t.Errorf("%d members", got)
		}

		double.cfg.Name = "vm3" // as the hint says
		double.start()
		if _, err := double.join(hosts[0]); err != nil {
			t.Error(err)
		}
		haltAll(t, append(hosts, double))
	})
}

func TestTheLeaderIsNotReplacedByAHostWithItsAddress(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 1, defaultDetect)
		err := hosts[0].node.host.roster.Replace(t.Context(), cluster.Member{ID: "new", Name: "vm9", Address: hosts[0].cfg.Address.String()})
		if err == nil || !strings.Contains(err.Error(), "is that of vm1, which leads") {
			t.Errorf("got %v", err)
		}
		haltAll(t, hosts)
	})
}

// Whoever has a token could displace a member otherwise.
func TestALivingMemberIsNotReplacedByAHostWithItsAddress(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		err := hosts[0].node.host.roster.Replace(t.Context(), cluster.Member{ID: "new", Name: "vm9", Address: hosts[2].cfg.Address.String()})
		if err == nil || !strings.Contains(err.Error(), "is that of vm3, which is alive") {
			t.Errorf("got %v", err)
		}
		if got := len(hosts[0].node.Status().Members); got != 3 {
			t.Errorf("%d members", got)
		}
		haltAll(t, hosts)
	})
}

func TestAMemberThatTakesTheNameOfAnotherKeepsItsOwnUntilItHasANewOne(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		names := func() (all string) {
			for _, m := range hosts[0].node.group.Machine.State().Members {
				all += m.Name + " "
			}
			return all
		}
		renamed := hosts[2]
		for _, c := range []struct{ name, want, trouble string }{
			{"Vm1", "vm1 vm2 vm3 ", "the name vm1 is that of the member at 10.11.12.4:7600 as well"},
			{"db3", "db3 vm1 vm2 ", ""},
		} {
			if err := renamed.halt(); err != nil {
				t.Fatal(err)
			}
			renamed.cfg.Name = c.name
			renamed.start()
			time.Sleep(10 * time.Second)
			if got := names(); got != c.want {
				t.Errorf("named %s: the members are %s, want %s", c.name, got, c.want)
			}
			if got := renamed.troubles(); !strings.HasPrefix(got, c.trouble) || c.trouble == "" && got != "" {
				t.Errorf("named %s: it says %q, want %q", c.name, got, c.trouble)
			}
		}
		haltAll(t, hosts)
	})
}

func TestTwoExpectedHostsOfOneNameDoNotFillTheLog(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formers(t, 3)
		double := hosts[2]
		double.cfg.Name = "vm2"
		for _, h := range hosts {
			h.start()
		}
		await(t, "it says what is wrong", func() bool {
			return strings.Contains(double.node.Formation()+hosts[1].node.Formation(), "the name vm2 is taken by a running member")
		})
		time.Sleep(10 * time.Second)
		before := hosts[0].node.group.Raft.LastIndex()
		time.Sleep(5 * time.Minute)
		if grown := hosts[0].node.group.Raft.LastIndex() - before; grown > 0 {
			t.Errorf("%d entries in five minutes", grown)
		}
		haltAll(t, hosts)
	})
}
