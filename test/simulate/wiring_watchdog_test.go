package simulate

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/test/tier"
)

const briefWatchdog = 3 * time.Second

var watchedThree = Profile{Nodes: 3, Fenced: true, Watchdog: true, OnlyWatchdog: true, Units: true}

func withBriefWatchdog(h *host) {
	h.dog.Step = 0
	h.dog.timeout.Store(int64(briefWatchdog))
}

func (h *host) isArmed() bool {
	timeout, _ := h.dog.State()
	return timeout > 0
}

func TestWatchdogLetsAPlannedStopTakeItsTime(t *testing.T) {
	stop := func(r *rig, d *vipd) { r.stopDaemon(d) }
	for name, c := range map[string]struct {
		nodes int
		cause func(*rig, *vipd)
	}{
		"a switchover":    {3, func(r *rig, d *vipd) { _, _ = d.operators.Transfer(r.t.Context(), control.Transfer{}) }},
		"a failing check": {3, func(_ *rig, d *vipd) { d.host.unhealthy.Store(true) }},
		"a pause":         {3, func(_ *rig, d *vipd) { d.pause() }},
		"service stop":    {3, func(r *rig, d *vipd) { _ = d.operators.StopService(r.t.Context()) }},
		"a stop":          {3, stop},
		"a shutdown":      {3, func(r *rig, d *vipd) { stop(r, d); d.session.Stop() }},
		"the only voter":  {1, stop},
		"all are unhealthy": {1, func(r *rig, d *vipd) {
			d.host.rewrites(func(c *config.Config) { c.ReleaseUnwell = true })
			r.must(d.reload(r.t.Context()))
			d.host.unhealthy.Store(true)
		}},
		"a lost device": {3, func(_ *rig, d *vipd) { d.host.dog.SetFault(errors.New("the device has gone")) }},
	} {
		t.Run(name, func(t *testing.T) {
			p := watchedThree
			p.Nodes = c.nodes
			wired(t, p, func(r *rig) {
				r.vm1.scripts.notify.hangs.Store(int64(3 * briefWatchdog))
				c.cause(r, r.vm1.session())
				r.within(time.Minute, "the watchdog stops", func() bool { return !r.vm1.isArmed() })
				if _, resets := r.vm1.dog.State(); resets > 0 {
					r.t.Error("vm1 was reset")
				}
			}, withBriefWatchdog)
		})
	}
}

func TestWatchdogResetsNobodyWhenTheGroupsChange(t *testing.T) {
	tier.Verify(t)
	for name, next := range map[string]layout{
		"a group is removed":   {"": {outside}},
		"a group is renamed":   {"": {outside}, "db": {inside}},
		"a VIP moves":          {"": {outside, inside}},
		"the default one goes": {"web": {inside}},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, watchedThree, func(r *rig) {
				r.awaitAnyService(r.vm1.group, 0)
				for _, h := range r.hosts {
					for _, part := range h.parts() {
						part.scripts.notify.hangs.Store(int64(2 * briefWatchdog))
					}
				}
				for _, h := range []*host{r.vm3, r.vm2, r.vm1} {
					r.must(h.deploy(next, nil, nil))
					time.Sleep(10 * briefWatchdog) // until its hooks have ended
				}
				for _, h := range r.hosts {
					if _, resets := h.dog.State(); resets > 0 {
						r.t.Errorf("%s was reset", h.name)
					}
				}
			}, withBriefWatchdog, laidOut(layout{"": {outside}, "web": {inside}}, "db"))
		})
	}
}

func (r *rig) stopDaemon(d *vipd) {
	r.mu.Lock()
	d.host.down, d.stopping = true, true
	r.mu.Unlock()
	d.session.Stop()
}

func TestWatchdogReplacesAHostThatHasDiedWithItsDevice(t *testing.T) {
	for name, only := range map[string]bool{"alone": true, "beside an agent": false} {
		t.Run(name, func(t *testing.T) {
			p := watchedThree
			p.OnlyWatchdog, p.Agent = only, !only
			wired(t, p, func(r *rig) {
				r.vm1.scripts.device.dead.Store(true)
				r.vm1.retire()
				if time.Sleep(r.detect + 2*briefWatchdog); !r.nobodyServes() {
					r.t.Error("the successor has not waited")
				}
				if said := strings.Join(r.vm2.status(r.t).Warnings, "\n"); only && !strings.Contains(said, "waits for the watchdog of vm1") {
					r.t.Errorf("the status says %q", said)
				}
				r.within(watchdog.Wait(briefWatchdog), "a successor serves", func() bool { return !r.nobodyServes() })
			}, withBriefWatchdog)
		})
	}
}

func TestWatchdogFollowsAReloadOnTheHolder(t *testing.T) {
	wired(t, agentThree, func(r *rig) {
		for _, s := range []watchdog.Settings{{Device: "/dev/watchdog", Timeout: time.Minute}, {}} {
			r.vm1.dog.Step = 0
			r.vm1.rewrites(func(c *config.Config) { c.Watchdog = s })
			r.must(r.vm1.session().reload(r.t.Context()))
			r.within(7*time.Second, "the watchdog has the new timeout", func() bool { timeout, _ := r.vm1.dog.State(); return timeout == s.Timeout })
		}
	})
}

func TestWatchdogResetsAHolderThatIsCutOffAndDoesNotStop(t *testing.T) {
	wired(t, watchedThree, func(r *rig) {
		r.vm1.scripts.notify.hangs.Store(int64(hookTimeout))
		r.isolate(r.vm1.session())
		r.within(r.detect+briefWatchdog, "vm1 is reset", func() bool { _, resets := r.vm1.dog.State(); return resets == 1 })
	}, withBriefWatchdog)
}

func TestWatchdogIsNotAwaitedIfTheAgentWorks(t *testing.T) {
	p := watchedThree
	p.OnlyWatchdog, p.Agent = false, true
	wired(t, p, func(r *rig) {
		r.vm1.retire()
		r.within(r.detect+briefWatchdog, "a successor serves", func() bool { return !r.nobodyServes() })
	}, withBriefWatchdog)
}
