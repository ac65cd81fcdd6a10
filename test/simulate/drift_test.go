package simulate

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/rollout"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

// In these tests the hosts' files drift apart, and operators bring them together again.

// fileDrift is an edit that all hosts need alike.
type fileDrift struct {
	key  string
	code diag.Code
	edit func(*config.Config)
}

// lastingDrifts are made once. The invariants take a hook that is removed and added again for one that is called twice,
// and expect the same fencing throughout a run.
var lastingDrifts = []fileDrift{
	{"hooks.notify", diag.CodeConfigDiffers, dropsNotify},
	{"hooks.fence", diag.CodeSettingMissing, func(c *config.Config) { c.Hooks.Fence = []string{"fence"} }},
}

func dropsNotify(c *config.Config) { c.Hooks.Notify = nil }

// fileDrifts may come and go.
var fileDrifts = []fileDrift{
	{"hooks.notify", diag.CodeConfigDiffers, func(c *config.Config) { c.Hooks.Notify = []string{"notify", "hunter2"} }},
	{"grace", diag.CodeConfigDiffers, func(c *config.Config) { c.Grace = time.Second }},
	{"checks[web]", diag.CodeChecksDiffer, addsWebCheck},
	{"vip.addresses[" + another + "]", diag.CodeVIPsDiffer, func(c *config.Config) {
		c.VIP.Addresses = addresses([]string{outside, another})
	}},
}

// addsWebCheck adds a check that passes when it runs, and fails in a dry run, like every probe of the simulator.
func addsWebCheck(c *config.Config) {
	web := c.Checks[0]
	web.Name = "web"
	web.Probe = health.TCP{Address: netip.AddrPortFrom(c.Node.Address.Addr(), 80)}
	c.Checks = append(c.Checks, web)
}

func (r *rig) awaitReadiness() {
	r.t.Helper()
	r.within(time.Minute, "all hosts say ready", func() bool {
		return !slices.ContainsFunc(r.hosts, func(h *host) bool {
			return h.status(r.t).Failover.State != control.FailoverReady
		})
	})
}

func (r *rig) wantNoDifference(when string) {
	r.t.Helper()
	for _, h := range r.hosts {
		s := h.status(r.t)
		if diag.Has(s.Diagnostics, diag.CodeConfigDiffers, diag.CodeChecksDiffer, diag.CodeSettingMissing,
			diag.CodeVIPsDiffer) {
			r.t.Errorf("%s, %s says %q", when, h.name, s.Warnings)
		}
	}
}

func TestDifferenceIsAWarningOnEveryHostUntilItEnds(t *testing.T) {
	for i, d := range slices.Concat(lastingDrifts, fileDrifts) {
		t.Run(fmt.Sprint(i, d.key), func(t *testing.T) {
			wired(t, Profile{Nodes: 3}, func(r *rig) {
				r.awaitReadiness()
				r.vm2.rewrites(d.edit)
				r.vm2.reloads(r.t)
				for _, h := range r.hosts {
					r.within(r.detect/4, h.name+" warns", func() bool { return r.says(h, d.code).Code != "" })
					text := r.says(h, d.code).Text
					if unhealthy := r.says(h, diag.CodeMemberUnhealthy); unhealthy.Code != "" {
						r.t.Errorf("%s also says %q", h.name, unhealthy.Text)
					}
					if !strings.HasPrefix(text, "vm1 and vm2 ") || !strings.HasSuffix(text, d.key) {
						r.t.Errorf("%s says %q", h.name, text)
					}
				}
				for _, h := range []*host{r.vm3, r.vm1} {
					h.rewrites(d.edit)
					h.reloads(r.t)
				}
				r.wantNoDifference("right after the last reload")
			})
		})
	}
}

// Each seed edits and reloads files at random, and then the holder fails.
func TestFailoverIsReadyOnlyIfTheSuccessorHasTheHoldersSettings(t *testing.T) {
	seen := make(map[string]bool)
	for seed := range uint64(3) {
		wired(t, Profile{Nodes: 3}, func(r *rig) {
			r.awaitReadiness()
			rng := newRandom(seed, 2)
			running := make(map[string]int) // by host: the number of its edit, from 1
			for range 12 {
				edit := rng.below(len(fileDrifts) + 1)
				for _, h := range r.hosts {
					if rng.in(3) {
						continue // the operator forgets this host
					}
					h.rewrites(func(*config.Config) {})
					if edit > 0 {
						h.rewrites(fileDrifts[edit-1].edit)
					}
					h.reloads(r.t)
					running[h.name] = edit
					r.wantReadyOnlyIfAlike(running)
				}
				time.Sleep(r.detect)
				f := r.vm3.status(r.t).Failover
				seen[f.State] = true
				if running["vm2"] == running["vm1"] && f.State != control.FailoverReady {
					r.t.Errorf("with the edits %v, vm3 says %s", running, f.Text())
				}
			}
			r.failOverWith()
		})
	}
	if !seen[control.FailoverReady] || !seen[control.FailoverUnknown] {
		t.Errorf("the states were only %v", seen)
	}
}

func TestFailoverIsNotReadyToAStandbyThatWouldStartNothing(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		r.awaitReadiness()
		drifts := &latentFault{name: "loses its notify hook", spoils: true, inject: func(_ *world, h *host, _ []*host) {
			h.rewrites(dropsNotify)
			h.reloads(r.t)
		}}
		for _, f := range r.failOverWith(drifts, drifts) {
			if f.State == control.FailoverReady || f.Reasons[0].Code != diag.CodeConfigDiffers {
				r.t.Errorf("a host said %s", f.Text())
			}
		}
	})
}

func (r *rig) wantReadyOnlyIfAlike(running map[string]int) {
	r.t.Helper()
	for _, h := range r.hosts {
		if f := h.status(r.t).Failover; f.State == control.FailoverReady && running[f.Successor] != running["vm1"] {
			r.t.Errorf("with the edits %v, %s says %s", running, h.name, f.Text())
		}
	}
}

func TestDifferenceIsKnownPastABlockedLinkAndWithManyVIPs(t *testing.T) {
	var many []string
	for i := range 700 { // their listing needs two calls
		many = append(many, fmt.Sprintf("198.18.%d.%d", i/250, i%250+1))
	}
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		r.awaitReadiness()
		r.network.change(r.vm2.address, r.vm3.address, func(l *link) { l.cut = true })
		r.network.change(r.vm3.address, r.vm2.address, func(l *link) { l.cut = true })
		r.vm3.rewrites(func(c *config.Config) {
			c.VIP.Addresses = addresses(append(many, outside))
			c.Grace = time.Second
		})
		r.vm3.reloads(r.t)
		r.within(time.Minute, "vm2 warns", func() bool {
			return r.says(r.vm2, diag.CodeConfigDiffers).Subject == "vm3"
		})
	})
}

// reloadAll does what `vipd reload --all` does on vm2, and calls between after the validation. It returns the states
// of the hosts in their order, and the verdicts.
func (r *rig) reloadAll(between func()) string {
	send := sendFrom(r.vm2)
	all := r.planReload()
	between()
	all.Apply(r.t.Context(), send, func(rollout.Participant) {})
	var words []string
	for _, h := range all.Hosts {
		words = append(words, h.Name+":"+string(h.State))
	}
	for _, f := range all.Forecasts {
		words = append(words, string(f.Verdict))
	}
	return strings.Join(words, " ")
}

func TestReloadOfAllHostsChangesNoneUnlessAllAreValid(t *testing.T) {
	withGrace := func(c *config.Config) { c.Grace = time.Second }
	needsRestart := func(c *config.Config) { c.DataDir = "/other" }
	nothing := func(*rig) {}
	for name, c := range map[string]struct {
		before, between func(*rig)
		want, changed   string
	}{
		"all are valid": {nothing, nothing, "vm2:applied vm3:applied vm1:applied stays", "vm1 vm2 vm3"},
		"one is refused": {
			func(r *rig) { r.vm3.alsoWrites(needsRestart) }, nothing, "vm2:valid vm3:refused vm1:valid", "",
		},
		"one is off": {func(r *rig) { r.vm3.powerOffForGood() }, nothing, "vm2:valid vm3:unreachable vm1:valid", ""},
		"one is edited meanwhile": {
			nothing, func(r *rig) { r.vm3.alsoWrites(addsWebCheck) }, "vm2:applied vm3:refused vm1:valid stays", "vm2",
		},
		"one fails meanwhile": {
			nothing, func(r *rig) { r.vm3.powerOffForGood() }, "vm2:applied vm3:unknown vm1:valid stays", "vm2",
		},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 3}, func(r *rig) {
				r.awaitReadiness()
				for _, h := range r.hosts {
					h.rewrites(withGrace)
				}
				c.before(r)
				got := r.reloadAll(func() { c.between(r) })
				var changed []string
				for _, h := range r.hosts {
					if d := h.session(); d != nil && d.settings.Load().Grace > 0 {
						changed = append(changed, h.name)
					}
				}
				if got != c.want || strings.Join(changed, " ") != c.changed || !r.vm1.isServing() {
					r.t.Errorf("got %q, and %q have changed; want %q and %q", got, changed, c.want, c.changed)
				}
				if len(changed) == len(r.hosts) {
					r.wantNoDifference("right after the command")
				}
			})
		})
	}
}

func TestReloadOfAllHostsForecastsWhetherTheVIPMoves(t *testing.T) {
	outranks := func(preempts bool) func(*config.Config) {
		return func(c *config.Config) {
			c.Node.Priority = 200
			c.Preempt = preempts
		}
	}
	for name, c := range map[string]struct {
		edit  func(*rig)
		moves bool
	}{
		"a standby outranks the holder": {func(r *rig) { r.vm3.rewrites(outranks(false)) }, false},
		"and preempts":                  {func(r *rig) { r.vm3.rewrites(outranks(true)) }, true},
		"but is paused": {func(r *rig) {
			r.vm3.rewrites(outranks(true))
			r.must(r.vm3.session().operators.Pause(r.t.Context(), control.Target{}))
		}, false},
		"but the group is frozen": {func(r *rig) {
			r.vm3.rewrites(outranks(true))
			r.must(r.vm1.session().operators.Freeze(r.t.Context()))
		}, false},
		"a weight lifts a standby that preempts": {func(r *rig) {
			r.allRewrite(addsReadyCheck(func(c *health.Check) { c.Weight = 10 }))
			r.vm3.alsoWrites(func(c *config.Config) { c.Preempt = true })
			r.vm1.notReady.Store(true)
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 3}, func(r *rig) {
				r.awaitReadiness()
				c.edit(r)
				time.Sleep(r.detect)
				got := r.reloadAll(func() {})
				time.Sleep(time.Minute)
				if moved := !r.vm1.isServing(); moved != c.moves || strings.HasSuffix(got, " stays") == moved {
					r.t.Errorf("got %q, and the VIP has moved: %t", got, moved)
				}
			})
		})
	}
}

func TestReloadOfAllHostsMovesAVIPToAnotherGroup(t *testing.T) {
	before := layout{"": {outside, another}, "web": {inside}}
	after := layout{"": {outside}, "web": {inside, another}}
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		r.within(time.Minute, "both groups are served", func() bool { return r.unserved(before) == "" })
		for _, h := range r.hosts {
			h.layout.Store(&after)
		}
		if got := r.reloadAll(func() {}); strings.Count(got, ":applied") != 3 || !strings.Contains(got, "may_move") {
			r.t.Errorf("got %q", got)
		}
		r.within(time.Minute, "the VIP has changed its group", func() bool { return r.unserved(after) == "" })
	}, laidOut(before))
}
