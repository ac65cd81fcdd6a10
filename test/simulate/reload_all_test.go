package simulate

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/rollout"
	"github.com/vipd/vipd/internal/diag"
)

// planReload returns what `vipd reload --all --dry-run` on vm2 says.
func (r *rig) planReload() *rollout.Rollout {
	r.t.Helper()
	plan, err := r.vm2.session().operators.PlanReload(r.t.Context())
	r.must(err)
	return &plan
}

func (r *rig) allRewrite(edit func(*config.Config)) {
	for _, h := range r.hosts {
		h.rewrites(edit)
	}
}

func addsReadyCheck(change func(*health.Check)) func(*config.Config) {
	return func(c *config.Config) {
		check := c.Checks[0]
		check.Name = readyCheck
		check.Probe = health.File{Path: "/run/ready"}
		change(&check)
		c.Checks = append(c.Checks, check)
	}
}

func TestReloadForecastIsCertainOnlyWhereItCanBe(t *testing.T) {
	plain := addsReadyCheck(func(*health.Check) {})
	exclusive := addsReadyCheck(func(c *health.Check) { c.Exclusive = true })
	script := addsReadyCheck(func(c *health.Check) { c.Probe = health.Script{Command: []string{readyCheck}} })
	releasing := func(c *config.Config) { plain(c); c.ReleaseUnwell = true }
	addsVIP := func(link string) func(*config.Config) {
		return func(c *config.Config) {
			c.VIP.Addresses = addresses([]string{outside, another})
			c.VIP.Addresses[1].Interface = link
		}
	}
	for name, c := range map[string]struct {
		edit     func(*config.Config)
		notReady string
		frozen   bool
		want     rollout.Verdict
	}{
		"a check passes":               {plain, "", false, rollout.Stays},
		"it fails on a standby":        {plain, "vm2", false, rollout.Stays},
		"it fails on the holder":       {plain, "vm1", false, rollout.Moves},
		"in a frozen group":            {plain, "vm1", true, rollout.Stays},
		"an exclusive one, frozen":     {exclusive, "vm1", true, rollout.Moves},
		"it fails on all":              {plain, "vm1 vm2 vm3", false, rollout.MayMove},
		"and they release":             {releasing, "vm1 vm2 vm3", false, rollout.Released},
		"a script":                     {script, "", false, rollout.MayMove},
		"a script, frozen":             {script, "vm1", true, rollout.Stays},
		"a VIP beside the first":       {addsVIP("eth0"), "", false, rollout.Stays},
		"a VIP on another interface":   {addsVIP("eth1"), "", false, rollout.MayMove},
		"a key that it does not judge": {func(c *config.Config) { c.VIP.NoForward = true }, "", false, rollout.MayMove},
	} {
		for _, p := range []Profile{{Nodes: 3}, {Nodes: 2, Pair: pair.Available}} {
			t.Run(fmt.Sprint(name, " of ", p.Nodes), func(t *testing.T) {
				wired(t, p, func(r *rig) {
					r.awaitReadiness()
					if c.frozen {
						r.must(r.vm1.session().operators.Freeze(r.t.Context()))
					}
					for _, h := range r.hosts {
						h.notReady.Store(strings.Contains(c.notReady, h.name))
					}
					r.allRewrite(c.edit)
					if got := r.judgeReloadOfAll(); got != c.want {
						t.Errorf("got %q, want %q", got, c.want)
					}
				})
			})
		}
	}
}

// The standbys reload first, and so are healthy before the holder is.
func TestReloadThatRepairsAllHostsMayMoveTheVIP(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		r.awaitReadiness()
		r.allRewrite(addsReadyCheck(func(*health.Check) {}))
		for _, h := range []*host{r.vm3, r.vm2, r.vm1} {
			h.notReady.Store(true)
			h.reloads(r.t)
			time.Sleep(r.detect)
		}
		r.allRewrite(func(*config.Config) {})
		if got := r.planReload().Forecasts; len(got) != 1 || got[0].Verdict != rollout.MayMove {
			t.Errorf("got %+v", got)
		}
	})
}

// The status shows no hold-down of a standby that would not preempt anyway, as vm2 before this reload.
func TestReloadForecastNamesAHoldDownThatDelaysTheMove(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		r.awaitReadiness()
		r.vm3.unhealthy.Store(true)
		for _, h := range []*host{r.vm1, r.vm2, r.vm1, r.vm2, r.vm1, r.vm2} {
			h.unhealthy.Store(true)
			time.Sleep(10 * r.detect)
			h.unhealthy.Store(false)
			time.Sleep(10 * r.detect)
		}
		addsCheck := addsReadyCheck(func(*health.Check) {})
		r.allRewrite(addsCheck)
		r.vm2.rewrites(func(c *config.Config) {
			addsCheck(c)
			c.Node.Priority = 250
			c.Preempt = true
		})
		const delay = ", after its hold-down, which ends in 1 min"
		if got := r.planReload().Forecasts; len(got) != 1 || !strings.HasSuffix(got[0].Why, delay) {
			t.Errorf("with a healthy holder: %+v", got)
		}
		r.vm1.notReady.Store(true)
		if got := r.planReload().Forecasts; len(got) != 1 || got[0].Verdict != rollout.Moves || strings.Contains(got[0].Why, "hold-down") {
			t.Errorf("with a holder that will be unhealthy: %+v", got)
		}
		r.vm1.notReady.Store(false)
		if got := r.judgeReloadOfAll(); got != rollout.Moves {
			t.Errorf("the verdict is %q", got)
		}
	})
}

func TestReloadOfAllHostsRefusesOnlyANewDifference(t *testing.T) {
	for _, d := range fileDrifts {
		t.Run(d.key, func(t *testing.T) {
			wired(t, Profile{Nodes: 3}, func(r *rig) {
				r.awaitReadiness()
				r.vm3.rewrites(d.edit)
				plan := r.planReload()
				plan.Apply(r.t.Context(), sendFrom(r.vm2), func(h rollout.Participant) { t.Errorf("%s got the order", h.Name) })
				if len(plan.NewDifferences) != 1 || plan.NewDifferences[0].Key != d.key {
					t.Errorf("the new differences are %+v", plan.NewDifferences)
				}
				r.vm3.reloads(r.t)
				if plan = r.planReload(); !plan.MayApply() || len(plan.OldDifferences) != 1 {
					t.Errorf("once vm3 runs that file: new %+v, old %+v", plan.NewDifferences, plan.OldDifferences)
				}
				r.allRewrite(d.edit)
				r.reloadAll(func() {})
				for _, h := range r.hosts {
					if said := r.says(h, diag.CodeMemberUnhealthy); said.Code != "" {
						t.Errorf("right after the correction, %s says %q", h.name, said.Text)
					}
				}
				r.wantNoDifference("right after the correction")
			})
		})
	}
}

func TestReloadPlanNamesTheUnitsThatThenStop(t *testing.T) {
	for name, c := range map[string]struct {
		order    []int // of the items afterwards; 0 and 1 run before
		vipAfter bool
	}{
		"one is appended":        {[]int{0, 1, 2}, false},
		"one is inserted":        {[]int{0, 2, 1}, false},
		"the last goes":          {[]int{0}, false},
		"one comes before a VIP": {[]int{0, 2, 1}, true},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 3, Units: true}, func(r *rig) {
				r.awaitReadiness()
				names := r.vm1.unitNames()
				r.allRewrite(func(file *config.Config) {
					template := file.Services[0]
					file.Services = nil
					for _, i := range c.order {
						template.Unit = names[i]
						file.Services = append(file.Services, template)
					}
					if c.vipAfter {
						file.VIPAfter = names[2]
					}
				})
				plan := r.planReload()
				warnings := plan.Hosts[len(plan.Hosts)-1].Warnings
				for _, unit := range names { // so that no restart fits between two looks
					r.vm1.units.systemd.Slow(unit, time.Second)
				}
				r.running.Go(func() { plan.Apply(r.t.Context(), sendFrom(r.vm2), func(rollout.Participant) {}) })
				stopped := make(map[string]bool)
				for range 300 {
					time.Sleep(100 * time.Millisecond)
					for _, unit := range names[:2] {
						stopped[unit] = stopped[unit] || !r.vm1.units.systemd.Peek(unit).Running()
					}
				}
				for _, unit := range names[:2] {
					restarted := stopped[unit] && r.vm1.units.systemd.Peek(unit).Running()
					saysRestart := slices.Contains(warnings, unit+" will be restarted")
					saysStop := slices.Contains(warnings, unit+" will be stopped")
					if saysRestart != restarted || saysStop != (stopped[unit] && !restarted) {
						t.Errorf("%s stopped: %t, restarted: %t; plan: %q", unit, stopped[unit], restarted, warnings)
					}
				}
			})
		})
	}
}

// Each seed has other priorities, policies and edits. A run with faults gets to this step only once, if at all.
func TestReloadForecastHoldsForRandomEdits(t *testing.T) {
	for _, seed := range []uint64{0, 1, 2, 3, 4, 5, 6, 43} { // in 43, a host preempts before its new check has run
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			setRandom(t, seed)
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(seed, Profile{Nodes: 3 + 2*int(seed%2), Detect: time.Second, Varied: true})
				defer w.stop()
				if w.formCluster() {
					w.awaitPlacement(t)
					w.checkReloadForecast(newRandom(seed, 5))
				}
				if w.failed() {
					t.Errorf("%q\n%s", w.broken, w.timeline)
				}
			})
		})
	}
}
