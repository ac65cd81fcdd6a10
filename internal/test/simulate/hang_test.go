package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/internal/pair"
)

func (r *rig) hangServer() {
	time.Sleep(2 * r.detect)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.vm1.units.harmed = true
	r.vm1.hangUnit()
}

func (r *rig) standbyServes() bool {
	d := r.serving(true)
	return d != nil && d.host != r.vm1
}

func TestHungUnitCostsSeconds(t *testing.T) {
	for name, p := range map[string]Profile{
		"a pair": {Nodes: 2, Pair: pair.Available}, "a pair that fences": fencingPair, "a witness in a store": {Nodes: 2, Stored: true},
		"relay": {Nodes: 3, Relay: true}, "groups": {Nodes: 3, Groups: true},
	} {
		t.Run(name, func(t *testing.T) {
			p.Units = true
			p.Liveness = true
			wired(t, p, func(r *rig) {
				r.hangServer()
				r.within(6*time.Second, "another host serves", r.standbyServes)
				if r.fencings() > 0 {
					t.Error("the host was fenced")
				}
			})
		})
	}
}

func TestHungUnitIsKilledBeforeItsCheckHasFailed(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true, Liveness: true}, func(r *rig) {
		r.hangServer()
		r.vm1.session().pause()
		r.within(2*time.Second, "another host serves", r.standbyServes)
	})
}

// The start period has ended with the first success, although its time is not over.
func TestHungUnitIsNoticedAfterARestartOfVipd(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true, Liveness: true}, func(r *rig) {
		r.hangServer()
		r.must(r.vm1.session().restart(r.t.Context()))
		r.within(8*time.Second, "another host serves", r.standbyServes)
	})
}
