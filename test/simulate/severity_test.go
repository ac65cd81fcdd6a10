package simulate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/view"
)

// wantVerdict fails unless `vipd status --check` has that verdict on each of the hosts.
func (r *rig) wantVerdict(want view.Verdict, hosts ...*host) {
	r.t.Helper()
	for _, h := range hosts {
		if s := h.status(r.t); view.VerdictOf(s) != want {
			r.t.Errorf("%s has the verdict %d, want %d: %q", h.name, view.VerdictOf(s), want, s.Warnings)
		}
	}
}

func TestVerdictIsCriticalWhileTheMasterHookFailsEverywhere(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		for _, h := range r.hosts {
			h.scripts.startFails.Store(true)
		}
		r.moveTo(r.vm2)
		time.Sleep(15 * time.Second)
		r.wantVerdict(view.Critical, r.hosts...)
		for _, h := range r.hosts {
			h.scripts.startFails.Store(false)
		}
		r.within(2*time.Minute, "the service is up again", func() bool {
			return !slices.ContainsFunc(r.hosts, func(h *host) bool { return h.status(r.t).Critical() })
		})
	})
}

func TestVerdictIsAWarningWhileTheServiceHasFailedOnAllStandbys(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		for h, want := range []view.Verdict{view.OK, view.Warning} {
			standby := r.hosts[h+1]
			standby.scripts.startFails.Store(true)
			r.moveTo(standby)
			time.Sleep(time.Minute) // the back-off ends
			r.wantVerdict(want, r.hosts...)
		}
		r.vm3.session().setPaused(false, nil)
		time.Sleep(r.detect)
		r.wantVerdict(view.OK, r.hosts...)
	})
}

func TestVerdictIsAWarningAsSoonAsAWitnessHostHasStopped(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		time.Sleep(usualLag)
		r.wantVerdict(view.OK, r.hosts...)
		r.vm3.shutDown()
		for range 4 {
			time.Sleep(r.detect / 3)
			r.wantVerdict(view.Warning, r.vm1, r.vm2)
		}
	}, func(h *host) { h.settings.Node.Witness = h.name == "vm3" })
}

func TestVerdictFollowsTheWitnessStoreWithoutWaitingForARoutineRead(t *testing.T) {
	wired(t, Profile{Nodes: 2, Stored: true}, func(r *rig) {
		time.Sleep(usualLag)
		for range 3 {
			r.wantVerdict(view.OK, r.hosts...)
			loseStore(r.world, r.hosts...)
			time.Sleep(6 * time.Second)
			r.wantVerdict(view.Warning, r.hosts...)
			r.store.heal()
			time.Sleep(6 * time.Second)
			for _, h := range r.hosts {
				if d := r.says(h, diag.CodeWitnessUnusable); d.Subject == h.name {
					r.t.Errorf("%s still says %s", h.name, d)
				}
			}
			time.Sleep(2 * usualLag) // the hosts exchange their reports
		}
	})
}

func TestStatusForgetsAFailureThatIsOver(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		r.vm2.scripts.startFails.Store(true)
		r.moveTo(r.vm2)
		time.Sleep(10 * time.Second)
		until := display.Clock(r.vm2.status(r.t).Node.Backoff.Until, time.Now())
		for _, h := range r.hosts {
			if all := strings.Join(h.status(r.t).Warnings, ";"); !strings.Contains(all, "may try again at "+until) {
				r.t.Errorf("%s lacks the end of the back-off, %s: %s", h.name, until, all)
			}
		}
		time.Sleep(time.Minute)
		s := r.vm3.status(r.t)
		for _, m := range s.Cluster.Members {
			if text := m.Why + m.Reason; strings.Contains(text, "hook failed") || strings.Contains(text, "try again") {
				r.t.Errorf("%s: %s", m.Name, text)
			}
		}
		if why := s.History[0].Reason; !strings.Contains(why, "hook failed") || strings.Contains(why, "try again") {
			r.t.Errorf("the history says: %s", why)
		}
	})
}

func TestHolderNamesTheHostWhoseAnswerItAwaits(t *testing.T) {
	wired(t, withResource, func(r *rig) {
		r.moveWithoutDescriptors(r.vm2)
		var said []string
		for range 40 {
			time.Sleep(100 * time.Millisecond)
			if d := r.says(r.vm2, diag.CodeServiceStarting); d.Code != "" {
				said = append(said, string(d.Severity)+": "+d.Text)
			}
		}
		said = slices.Compact(said)
		if len(said) == 0 || slices.ContainsFunc(said, func(text string) bool {
			return !strings.HasPrefix(text, "critical") || !strings.Contains(text, "vm3")
		}) {
			r.t.Errorf("vm2 says %q", said)
		}
	})
}

func TestVerdictIsCriticalOnAllHostsWhileTheStartWaits(t *testing.T) {
	wired(t, withResource, func(r *rig) {
		r.delayAll(10 * time.Millisecond)
		r.moveTo(r.vm2)
		r.vm1.diskFull.Store(true)
		r.vm3.diskFull.Store(true)
		time.Sleep(3 * time.Second)
		r.wantVerdict(view.Critical, r.hosts...)
	})
}

func TestLeaderWithFencingNamesTheHostWhoseAnswerItAwaits(t *testing.T) {
	wired(t, withFencedResource, func(r *rig) {
		r.moveWithoutDescriptors(r.vm2)
		time.Sleep(2 * time.Second)
		if d := r.says(r.vm2, diag.CodeNoHolder); !strings.Contains(d.Text, "vm3 to say whether") {
			r.t.Errorf("vm2 says %q", r.vm2.status(r.t).Warnings)
		}
	})
}

func TestVerdictIsCriticalOnceTheCheckFailsOnTheLastHealthyHost(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		r.vm2.unhealthy.Store(true)
		r.vm3.unhealthy.Store(true)
		time.Sleep(usualLag)
		r.wantVerdict(view.Warning, r.hosts...)
		r.vm1.unhealthy.Store(true)
		time.Sleep(usualLag)
		r.wantVerdict(view.Critical, r.hosts...)
	})
}

func TestVerdictIsCriticalWhileTheAgentHasNotLearnedOfAFailedCheck(t *testing.T) {
	var renewal snag
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		time.Sleep(usualLag)
		r.hangAgent(&renewal)
		r.vm1.unhealthy.Store(true)
		time.Sleep(3 * time.Second)
		r.wantVerdict(view.Critical, r.hosts...)
	}, renewal.inKernelOfVM1)
}
