package simulate

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/wait"
)

// A daemon claims its VIPs only some time after its start, so one that joins at once has to wait for them.
func TestHealthyHostRunsNoFaultHookWhileItAwaitsItsGroups(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		r := &rig{world: newWorld(1, Profile{Nodes: 3, Detect: 3 * time.Second}), t: t}
		defer r.end()
		groups := laidOut(layout{"web": {inside}, "db": {another}})
		for _, h := range r.hosts {
			groups(h)
		}
		r.hosts[0].boot()
		r.must(r.initCluster())
		r.within(10*r.detect, "vm1 serves", r.hosts[0].in("web").isServing)
		for _, h := range r.hosts[1:] {
			h.boot()
		}
		r.must(r.joinAll())
		time.Sleep(3 * r.detect)
		happened := r.timeline.String() // it has the scripts of all groups
		for text, want := range map[string]bool{"notify BACKUP": true, "notify FAULT": false, "this host can't hold": false} {
			if strings.Contains(happened, text) != want {
				t.Errorf("%q has happened: %t", text, !want)
			}
		}
	})
}

// slowPromotions returns a set-up with the hooks of an import, whose script for MASTER takes a minute while isSlow is set.
func slowPromotions(detach bool, isSlow *atomic.Bool) func(*host) {
	return rewiring(func(d *vipd, cfg *daemon.Config) {
		scripts := d.settings.Load().Hooks
		scripts.IgnoreFailure = true
		scripts.Detach = detach
		cfg.Services.Hooks.Set(scripts)
		cfg.Services.Hooks.RunInstead(func(ctx context.Context, e hooks.Event) error {
			err := d.execute(ctx, e)
			if e.State != string(agent.Master) || !isSlow.Load() {
				return err
			}
			if !wait.Sleep(ctx, time.Minute) {
				return context.Cause(ctx)
			}
			d.host.world.mu.Lock()
			defer d.host.world.mu.Unlock()
			d.script.last = e.State // it undoes the work of any later script
			return err
		})
	})
}

// saysEverywhere reports whether all hosts have a diagnostic with a code and a part of its text.
func (r *rig) saysEverywhere(code diag.Code, text string) func() bool {
	return func() bool {
		return !slices.ContainsFunc(r.hosts, func(h *host) bool { return !strings.Contains(r.says(h, code).Text, text) })
	}
}

func (r *rig) saysNowhere(code diag.Code) func() bool {
	return func() bool {
		return !slices.ContainsFunc(r.hosts, func(h *host) bool { return r.says(h, code).Code != "" })
	}
}

func TestKilledPromotionIsAWarningOnEveryHostUntilTheVIPMoves(t *testing.T) {
	var isSlow atomic.Bool
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		isSlow.Store(true)
		r.moveTo(r.vm2)
		r.within(time.Minute, "the kill is reported", r.saysEverywhere(diag.CodeHookFailed, "killed"))
		time.Sleep(time.Minute)
		r.throughout(time.Second, "the kill is reported", r.saysEverywhere(diag.CodeHookFailed, "killed"))
		isSlow.Store(false)
		r.moveTo(r.vm1)
		r.within(30*time.Second, "the warning ends", r.saysNowhere(diag.CodeHookFailed))
	}, slowPromotions(false, &isSlow))
}

func TestKilledPromotionIsStillAWarningAfterARestart(t *testing.T) {
	var isSlow atomic.Bool
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		isSlow.Store(true)
		r.moveTo(r.vm2)
		r.within(time.Minute, "the kill is reported", r.saysEverywhere(diag.CodeHookFailed, "killed"))
		r.restart(r.vm2)
		if d := r.says(r.vm2, diag.CodeHookFailed); !strings.Contains(d.Text, "killed") {
			r.t.Errorf("vm2 says %+v", d)
		}
	}, slowPromotions(false, &isSlow))
}

func TestDetachedPromotionIsAWarningOnEveryHostUntilItEnds(t *testing.T) {
	var isSlow atomic.Bool
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		isSlow.Store(true)
		r.moveTo(r.vm2)
		r.within(30*time.Second, "the script is reported", r.saysEverywhere(diag.CodeHookSlow, "the service may not be up yet"))
		if running := r.vm2.status(r.t).Hooks.Running; running != string(agent.Master) {
			r.t.Errorf("the running hook is %q", running)
		}
		isSlow.Store(false)
		r.moveTo(r.vm1)
		r.within(20*time.Second, "the script is reported", r.saysEverywhere(diag.CodeHookSlow, "has left that state"))
		r.within(time.Minute, "the warning ends", r.saysNowhere(diag.CodeHookSlow))
		d := r.vm2.session()
		r.vm2.world.mu.Lock()
		defer r.vm2.world.mu.Unlock()
		if d.script.last != string(agent.Backup) {
			r.t.Errorf("the last script of the standby was that for %s", d.script.last)
		}
	}, slowPromotions(true, &isSlow))
}

func TestHooksAreToldOfNoLeaderThatHasReleasedTheVIPs(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		r.vm2.unhealthy.Store(true)
		time.Sleep(5 * time.Second)
		r.letGo()
		time.Sleep(5 * time.Second)
		if leader := r.vm2.session().node.Status().Leader; leader.Name != "vm1" || leader.Able {
			r.t.Fatalf("vm2 knows the leader as %+v", leader)
		}
		r.vm2.stopForGood()
		time.Sleep(5 * time.Second)
		if calls := r.calls(string(agent.Stop)); len(calls) != 1 || calls[0].Leader != "" {
			r.t.Errorf("the STOP hooks are %+v", calls)
		}
	}, releasesUnhealthy)
}
