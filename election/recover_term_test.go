package election

import (
	"os"
	"testing"
	"time"

	"github.com/vipd/vipd/election/group"
)

func TestTheTermDoesNotFallWhenALaggingHostRecovers(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		haltAll(t, hosts[2:])
		for i := range 4 {
			moveLease(t, hosts, hosts[1-i%2])
		}
		highest := hosts[0].node.Lease().Term
		haltAll(t, hosts[:2])
		for h, lost := range map[*host][]string{hosts[2]: {"vm1", "vm2"}, hosts[1]: {"vm1", "vm3"}} { // the first survivor is lost too
			if _, err := h.recover(lost...); err != nil {
				t.Fatal(err)
			}
			h.start()
			await(t, "the survivor holds", func() bool { return h.node.Lease().Held })
			term := h.node.Lease().Term
			if term <= highest {
				t.Errorf("%s holds in term %d, after term %d", h.cfg.Name, term, highest)
			}
			highest = term
			haltAll(t, []*host{h})
			time.Sleep(time.Minute)
		}
	})
}

func TestTheTermOfAGroupDoesNotFallInARecovery(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 3, "web", "db")
		for _, h := range hosts {
			h.stopAll()
		}
		h := hosts[2].host
		if err := os.RemoveAll(h.logOf("db")); err != nil { // as if the host had never run the group
			t.Fatal(err)
		}
		if _, err := h.recover("vm1", "vm2"); err != nil {
			t.Fatal(err)
		}
		h.start()
		last := takePart(h)
		defer last.stopAll()
		for _, name := range []string{"web", "db"} {
			if term := awaitHolderOf(t, name, []*inGroups{last}).in(name).Lease().Term; term <= group.MissedTerms {
				t.Errorf("group %s has term %d", name, term)
			}
		}
	})
}
