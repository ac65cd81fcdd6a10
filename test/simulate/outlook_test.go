package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/test/tier"
)

// namedTurn returns the wait for a fencing turn that the status of h names; 0 if it names none.
func (r *rig) namedTurn(h *host) time.Duration {
	r.t.Helper()
	f := h.status(r.t).Failover
	if f == nil || f.State != control.FailoverReady {
		r.t.Fatalf("%s says %+v", h.name, f)
	}
	for _, wait := range f.Waits {
		if wait.Cause == control.WaitFenceTurn {
			return wait.Time.Duration()
		}
	}
	return 0
}

func TestStatusNamesTheTurnThatAFailoverThenWaitsFor(t *testing.T) {
	tier.CI(t)
	wiredNamed(t, 1, func(r *rig) {
		time.Sleep(hostreport.Interval)
		if turn := r.namedTurn(r.vm1.in("web")); turn != 0 {
			t.Errorf("vm1 goes first, and is said to wait %s", turn)
		}
		turn := r.namedTurn(r.vm2.in("db"))
		if seen := r.namedTurn(r.vm1.in("db")); turn < 2*r.detect || seen != turn {
			t.Fatalf("vm2 says that it waits %s, and vm1 says %s", turn, seen)
		}
		r.setSplit(true)
		r.vm1.hangDaemon()
		r.throughout(turn-r.detect, "vm2 waits", func() bool { return r.fencings() == 0 })
		r.within(3*r.detect, "vm2 fences", func() bool { return r.fencings() > 0 })
	})
}

func TestStatusNamesNoTurnToTheStandbyOfAllGroups(t *testing.T) {
	tier.CI(t)
	wiredNamed(t, 0, func(r *rig) {
		time.Sleep(hostreport.Interval)
		if turn := r.namedTurn(r.vm1.in("db")); turn != 0 {
			t.Errorf("vm2 is said to wait %s", turn)
		}
	})
}
