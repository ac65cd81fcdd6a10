package election

import (
	"errors"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
)

// TestFencingEnabledDuringATermCoversItsHolder hands over with and without a clean release.
func TestFencingEnabledDuringATermCoversItsHolder(t *testing.T) {
	t.Parallel()
	for _, released := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			_, hosts := form(t, 3, defaultDetect)
			old, next := hosts[0].node, hosts[1].node
			for _, h := range hosts {
				s := h.cfg.Settings
				s.Fences = true
				h.node.Set(s)
			}
			_, claimed := old.Holders.Claim(t.Context())
			to, found := old.Mover.Successor(t.Context(), "vm2", lease.Ready)
			err := errors.Join(claimed, found, old.Mover.Intend("asked", cluster.ByOperator))
			if released {
				old.Set(hosts[0].cfg.Settings) // without fencing again
				err = errors.Join(err, old.Holders.Released(old.Lease().Term))
			}
			if err = errors.Join(err, old.Mover.HandOver(t.Context(), to, 0)); err != nil {
				t.Error(err)
			}
			time.Sleep(defaultDetect)
			if c, err := next.Holders.Claim(t.Context()); err != nil || (len(c.Unfenced) == 0) != released {
				t.Errorf("released: %t; the successor fences %v (%v)", released, c.Unfenced, err)
			}
			haltAll(t, hosts)
		})
	}
}
