package election

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// troubles returns all warnings of a host.
func (h *host) troubles() string { return strings.Join(h.node.Status().Trouble, "; ") }

func TestAMemberThatHasLostItsDataIsToldToJoinAndNotToFoundACluster(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		healthy, away, wiped := hosts[0], hosts[1], hosts[2]
		wiped.wipe()
		if err := away.halt(); err != nil {
			t.Fatal(err)
		}
		wiped.start()
		await(t, "the member that is left says what to do", func() bool {
			return strings.Contains(healthy.troubles(), "vm3 has lost its data") && strings.Contains(healthy.troubles(), "start the members that are off")
		})
		if got := healthy.troubles(); strings.Contains(got, "init") {
			t.Errorf("it says %q", got)
		}
		if err := wiped.node.Joiner.MayFound(); err == nil || !strings.Contains(err.Error(), "10.11.12.4 knows it as a member") {
			t.Errorf("the host without data may found a second cluster: %v", err)
		}

		if _, err := healthy.node.Joiner.Join(t.Context(), wiped.cfg.Address.String(), ""); !strings.Contains(hint.Text(err), "prints the command to run there") ||
			strings.Contains(hint.Text(err), "empty") {
			t.Errorf("a member that is to join the host without data: %s", hint.Text(err))
		}

		away.start() // as the hint says
		await(t, "somebody holds", func() bool { return holder(hosts[:2]) != nil })
		leader := holder(hosts[:2])
		await(t, "the leader says what to do", func() bool {
			return strings.Contains(leader.troubles(), "`vipd token create` on a member prints the command to run there")
		})
		if _, err := wiped.join(leader); err != nil { // as the next hint says
			t.Fatal(err)
		}
		await(t, "all is well", func() bool { return leader.troubles() == "" && wiped.troubles() == "" })
		if by := wiped.node.Joiner.TakenForMember(); by != "" {
			t.Errorf("%s still counts as one that knows it as a member", by)
		}
		haltAll(t, hosts)
	})
}

func TestASecondClusterAtTheAddressOfAMemberIsWarnedOf(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		wiped := hosts[2]
		wiped.wipe()
		wiped.start()
		if _, err := wiped.node.Joiner.Init(t.Context()); err != nil { // against all advice
			t.Fatal(err)
		}
		await(t, "the leader warns", func() bool {
			return strings.Contains(hosts[0].troubles(), "ANOTHER CLUSTER answers at 10.11.12.6:7600")
		})
		wiped.wipe() // as the warning says
		wiped.start()
		if _, err := wiped.join(hosts[0]); err != nil {
			t.Fatal(err)
		}
		await(t, "all is well", func() bool { return hosts[0].troubles() == "" })
		haltAll(t, hosts)
	})
}

func TestAHostThatHasLeftMayFoundACluster(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		left := hosts[2]
		if err := left.node.Joiner.Leave(t.Context(), holdsNothing); err != nil {
			t.Fatal(err)
		}
		<-left.done
		if err := left.node.Close(); err != nil {
			t.Fatal(err)
		}
		left.cfg.Left = true // the daemon goes on
		left.start()
		time.Sleep(5 * time.Second)
		if err := left.node.Joiner.MayFound(); err != nil {
			t.Error(err)
		}
		haltAll(t, hosts)
	})
}
