package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/internal/view"
)

func (r *rig) hangServer() {
	time.Sleep(2 * r.detect)
	r.hangServerOn(r.vm1)
}

func (r *rig) hangServerOn(h *host) {
	r.mu.Lock()
	defer r.mu.Unlock()
	h.units.harmed = true
	h.hangUnit()
}

// withServer runs a test in each kind of cluster, with a unit that has the key liveness.
func withServer(t *testing.T, test func(*rig)) {
	t.Helper()
	for name, p := range map[string]Profile{
		"a pair": {Nodes: 2, Pair: pair.Available}, "a pair that fences": fencingPair, "a witness in a store": {Nodes: 2, Stored: true},
		"relay": {Nodes: 3, Relay: true}, "groups": {Nodes: 3, Groups: true},
	} {
		p.Units = true
		p.Liveness = true
		t.Run(name, func(t *testing.T) { wired(t, p, test) })
	}
}

func (r *rig) standbyServes() bool {
	d := r.serving(true)
	return d != nil && d.host != r.vm1
}

func TestHungUnitCostsSeconds(t *testing.T) {
	withServer(t, func(r *rig) {
		r.hangServer()
		r.within(5*time.Second, "another host serves", r.standbyServes)
		if r.fencings() > 0 {
			r.t.Error("the host was fenced")
		}
	})
}

func TestFullServerIsOnlyAWarning(t *testing.T) {
	withServer(t, func(r *rig) {
		r.vm1.units.systemd.Fill(livenessPort, 30*time.Second)
		r.awaitDiagnostic(r.vm1, diag.ServiceFull)
		r.awaitDiagnostic(r.vm2, diag.ServiceFull)
		r.wantVerdict(view.Warning, r.vm1, r.vm2)
		r.throughout(45*time.Second, "vm1 serves", r.vm1.isServing)
		if d := r.says(r.vm1, diag.ServiceFull); d.Code != "" {
			r.t.Errorf("without clients, vm1 says %q", d.Text)
		}
	})
}

func TestLivenessOnAnUnusedPortIsOnlyAWarning(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true, Liveness: true}, func(r *rig) {
		time.Sleep(20 * time.Second)
		if d := r.says(r.vm1, diag.LivenessPortUnused); d.Code != "" {
			t.Errorf("with the right port, vm1 says %q", d.Text)
		}
		before := *r.serving(true).session.Scrape().TotalDowntime
		r.vm1.units.systemd.Listen(r.vm1.server(), "0.0.0.0:8080")
		d := r.awaitDiagnostic(r.vm1, diag.LivenessPortUnused)
		if !strings.Contains(d.Text, "liveness") || !strings.Contains(d.Text, "0.0.0.0:8080") {
			t.Errorf("vm1 says %q", d.Text)
		}
		r.throughout(3*time.Minute, "vm1 serves", r.vm1.isServing)
		r.wantMetric(before)
	})
}

func TestFreezeThatFollowsTheVIPKillsNothingMore(t *testing.T) {
	withServer(t, func(r *rig) {
		r.hangServer()
		r.within(5*time.Second, "another host serves", r.standbyServes)
		next := r.serving(true).host
		r.hangServerOn(next)
		r.throughout(time.Minute, "the unit is left alone", func() bool { return next.units.systemd.Hangs(next.server()) })
		r.awaitDiagnostic(next, diag.UnitFrozenAgain)
		r.wantVerdict(view.Critical, next, r.vm1)
		r.must(r.vm1.session().operators.Resume(r.t.Context(), control.Target{}))
		r.within(6*time.Second, "the hint helps", func() bool { return r.serving(true) != nil && !next.isServing() })
	})
}

func TestHungUnitIsKilledAfterAnotherKindOfFailure(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true, Liveness: true}, func(r *rig) {
		r.mu.Lock()
		r.vm1.units.harmed = true
		r.mu.Unlock()
		r.vm1.units.systemd.Crash(r.vm1.server(), false)
		r.within(5*time.Second, "another host serves", r.standbyServes)
		next := r.serving(true).host
		r.hangServerOn(next)
		r.within(5*time.Second, "the third host serves", func() bool { return r.standbyServes() && !next.isServing() })
	})
}

func TestKilledUnitIsNotReadyUntilItHasStarted(t *testing.T) {
	wired(t, Profile{Nodes: 2, Pair: pair.Available, Units: true, Liveness: true}, func(r *rig) {
		r.hangServer()
		r.within(5*time.Second, "another host serves", r.standbyServes)
		time.Sleep(time.Second)
		r.must(r.vm1.session().operators.Resume(t.Context(), control.Target{}))
		r.vm1.retire()
		r.vm1.reinstate()
		time.Sleep(time.Minute)
		r.awaitDiagnostic(r.vm2, diag.UnitKilled)
		r.awaitFailover(r.vm2, control.FailoverUnknown)
		r.moveTo(r.vm1)
		r.awaitService(r.vm1)
		r.moveTo(r.vm2)
		time.Sleep(time.Minute)
		r.awaitFailover(r.vm2, control.FailoverReady)
		r.wantVerdict(view.OK, r.vm1, r.vm2)
	})
}

func TestHungUnitIsKilledBeforeItsCheckHasFailed(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true, Liveness: true}, func(r *rig) {
		r.hangServer()
		r.vm1.session().pause()
		r.within(systemd.FrozenPatience+time.Second, "another host serves", r.standbyServes)
	})
}

func TestHungUnitIsNoticedAfterARestartOfVipd(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true, Liveness: true}, func(r *rig) {
		r.hangServer()
		r.must(r.vm1.session().restart(r.t.Context()))
		r.within(8*time.Second, "another host serves", r.standbyServes)
	})
}
