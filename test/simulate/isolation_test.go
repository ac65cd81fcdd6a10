package simulate

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

// settledCluster runs a test in a cluster that has a holder.
func settledCluster(t *testing.T, p Profile, policy func(h *host), test func(t *testing.T, w *world, holder *host)) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		p.Detect = time.Second
		w := newWorld(1, p)
		defer func() {
			w.stop()
			time.Sleep(time.Minute)
		}()
		for _, h := range w.hosts {
			policy(h)
		}
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		done := make(chan struct{})
		defer close(done)
		w.running.Go(func() { w.watch(done) })
		time.Sleep(10 * time.Second)
		if test(t, w, w.serving(false).host); w.failed() || t.Failed() {
			t.Errorf("%v\n%s", w.broken, w.timeline)
		}
	})
}

func (h *host) reportsFailedGroup(t *testing.T) bool {
	return slices.ContainsFunc(h.status(t).Diagnostics, func(d control.Diagnostic) bool { return d.Code == diag.GroupFailed })
}

func TestGroupThatCannotStartLeavesTheDaemonRunning(t *testing.T) {
	operated(t, layout{"web": {inside}}, nil, func(t *testing.T, w *world) {
		full := w.hosts[0]
		daemon := full.session()
		full.in("db").diskFull.Store(true)
		w.plan = w.plan.with("db", another)
		if err := w.deployTo(w.hosts, w.plan); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Second)
		if w.holderOf("db", another) == nil || !full.reportsFailedGroup(t) {
			t.Error("the new group has no holder, or the host does not warn")
		}
		full.heal()
		w.converge()
		if full.session() != daemon || full.reportsFailedGroup(t) {
			t.Error("the daemon has restarted, or still warns")
		}
	})
}

func TestGroupThatFailsStopsItsServiceAndStartsAgain(t *testing.T) {
	settledCluster(t, Profile{Nodes: 3, Groups: true, Units: true}, func(h *host) {
		h.group.settings.Node.Witness = false
	}, func(t *testing.T, w *world, _ *host) {
		in := w.group.serving(true).host
		daemon := in.parent.session()
		in.staysFailed.Store(true)
		in.failGroup()
		time.Sleep(20 * time.Second)
		if in.parent.session() != daemon || !in.parent.reportsFailedGroup(t) {
			t.Error("the daemon has restarted, or does not warn")
		}
		if d := w.group.serving(true); d == nil || d.host == in || !in.units.systemd.Peek(in.unitNames()[1]).Stopped() {
			t.Error("the service has not moved")
		}
		in.heal()
		time.Sleep(10 * time.Second)
		if in.session() == nil || in.parent.reportsFailedGroup(t) {
			t.Error("the group does not run again")
		}
	})
}

func TestRefusedReloadRemovesNothing(t *testing.T) {
	const fourth = "42.159.241.129"
	for name, next := range map[string]layout{
		"replaced VIP": {"db": {another}, "web": {inside, fourth}},
		"moved VIP":    {"web": {inside, outside, fourth}},
	} {
		t.Run(name, func(t *testing.T) {
			operated(t, layout{"db": {outside}, "web": {inside}}, nil, func(t *testing.T, w *world) {
				h := w.holderOf("db", outside)
				if h.deploy(next, &h.in("web").refusesChange, nil) == nil { // checks what was removed
					t.Error("the reload is accepted")
				}
				if !h.in("db").serves(outside) {
					t.Error("the VIP is gone")
				}
			})
		})
	}
}

func TestGroupWithoutAddressIsNotRenamedByOneReload(t *testing.T) {
	for name, p := range map[string]Profile{"hooks": {}, "units": {Units: true}} {
		t.Run(name, func(t *testing.T) {
			p.Nodes, p.Operated, p.Singleton = 3, true, true
			policy := func(h *host) {
				h.layout.Store(&layout{"": {outside}, "cron": {noAddress}})
				for _, g := range h.groups {
					if p.Units {
						g.settings.Hooks.Notify = nil
					}
				}
			}
			settledCluster(t, p, policy, func(t *testing.T, _ *world, h *host) {
				for _, next := range []layout{{"": {outside}, "jobs": {noAddress}}, {"": {outside}, "web": {inside}}} {
					if h.deploy(next, nil, nil) == nil {
						t.Errorf("%s is accepted", next)
					}
				}
				if err := h.deploy(layout{"": {outside}}, nil, nil); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
