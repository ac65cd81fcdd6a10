package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
)

func TestFailedServiceIsRememberedUntilResume(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true, Liveness: true}, func(r *rig) {
		failedAfterReboot := func() bool {
			time.Sleep(time.Minute)
			r.vm1.retire()
			r.vm1.reinstate()
			time.Sleep(5 * r.detect)
			return r.vm1.session().agent.State().Risks.ServiceFailed
		}
		r.hangServer()
		if !failedAfterReboot() {
			t.Error("the reboot has made vm1 forget its failure")
		}
		r.must(r.vm1.session().operators.Resume(r.t.Context(), control.Target{}))
		if failedAfterReboot() {
			t.Error("the failure has returned after vipd resume")
		}
	})
}

func TestPauseIsNoFlap(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		r.vm1.session().pause()
		r.within(4*r.detect, "another host serves", r.standbyServes)
		time.Sleep(r.detect)
		if until := r.waitsUntil(r.vm1); !until.IsZero() {
			t.Errorf("vm1 may not preempt for %s", time.Until(until))
		}
	}, func(h *host) { h.settings.Preempt = true })
}
