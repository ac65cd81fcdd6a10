package reload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/events"
)

func port(n int) string { return fmt.Sprintf(" | probe: {listen: '0.0.0.0:%d'}", n) }

const hooked = " | hooks: {notify: /bin/true}"

// details returns the reasons of a refusal.
func details(err error) string {
	if refusal, ok := errors.AsType[*control.Error](err); ok {
		return refusal.Details
	}
	return ""
}

func (r *rig) wantServing(groups ...*Target) {
	r.Helper()
	for _, g := range groups {
		r.must(r.Cluster.Claims.Granted(g.Name, config.VIPAddresses(g.Current.Load())))
	}
	synctest.Wait() // for the gates, which follow the grants
	for _, g := range groups {
		if !g.VIPs.Serves() || g.VIPs.Active() != g.Current.Load() {
			r.Errorf("group %q does not serve its configuration: %+v, %+v", g.Name, g.VIPs.Tenure(), g.VIPs.Agent.State().Addresses)
		}
	}
}

func TestReloadAddsBeforeItRemoves(t *testing.T) {
	for name, c := range map[string]struct{ from, to, trace, claims string }{
		"a VIP is added":    {"top 1", "top 1 2", "top [1 2]", "top 1 2"},
		"a VIP is removed":  {"top 1 2", "top 1", "top [1]", "top 1"},
		"a VIP is replaced": {"top 1", "top 2", "top [1 2]; top [2]", "top 2"},
		"a VIP moves":       {"top 1 2; web 3", "top 1; web 3 2", "top [1]; web [3 2]", "top 1; web 2 3"},
		"a VIP moves back":  {"top 1; web 3 2", "top 1 2 4; web 3", "top [1 4]; web [3]; top [1 2 4]", "top 1 2 4; web 3"},
		"with a new route":  {"top 1 2; web 3", "top 1; web 3 2 routed", "top [1]; web [3] routed; web [3 2] routed", "top 1; web 2 3"},
		"two ports move": {
			"top 1" + port(81) + "; web 2" + port(82), "top 1" + port(82) + "; web 2" + port(83), "web listens on 83; top listens on 82", "top 1; web 2",
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, c.from, func(r *rig) {
				answer, err := r.reload(c.to)
				if trace := r.takeTrace(); err != nil || trace != c.trace || len(answer.Changes) == 0 || len(answer.Warnings) > 0 {
					r.Fatalf("got %q, want %q; %+v, %v: %s", trace, c.trace, answer, err, details(err))
				}
				r.wantServing(r.groups...)
				if r.settle(); r.claims() != c.claims {
					r.Errorf("the host claims %q", r.claims())
				}
			})
		})
	}
}

func TestRoutesOfAMovedVIPAreAddedOnlyAtTheCommit(t *testing.T) {
	withRig(t, "top 1 2; web 3", func(r *rig) {
		r.foreign.Store(true) // so that the move of VIP 2 is a step of the reload
		_, err := r.reload("top 1; web 3 2 routed")
		if trace := r.takeTrace(); err != nil || trace != "top [1]; web [3 2]; web [3 2] routed" {
			r.Errorf("got %q and %v", trace, err)
		}
	})
}

func TestReloadThatFailsChangesNothing(t *testing.T) {
	from := "top 1 2" + port(81) + "; web 3" + port(82)
	to := "top 1 4" + port(83) + "; web 3 2 5" + port(84)
	const ports, portsBack = "top listens on 83; web listens on 84; ", "web listens on 82; top listens on 81"
	for fault, want := range map[string]string{
		"web listens on 84": "top listens on 83; web listens on 84 fails; web listens on 84 fails; top listens on 81",
		"web [3 5]":         ports + "top [1 2 4]; web [3 5] fails; top [1 2]; " + portsBack,
		"top [1 4]":         ports + "top [1 2 4]; web [3 5]; top [1 4] fails; web [3]; top [1 2]; " + portsBack,
		"web [3 5 2]":       ports + "top [1 2 4]; web [3 5]; top [1 4]; web [3 5 2] fails; top [1 2 4]; web [3]; top [1 2]; " + portsBack,
	} {
		t.Run(fault, func(t *testing.T) {
			withRig(t, from, func(r *rig) {
				before := r.File()
				r.foreign.Store(true) // so that the move of VIP 2 is a step of the reload
				r.fail(fault)
				_, err := r.reload(to)
				if trace := r.takeTrace(); trace != want || !strings.Contains(details(err), errInjected.Error()) || !strings.HasPrefix(err.Error(), "nothing was changed") {
					r.Fatalf("got %q and %v, want %q", trace, err, want)
				}
				if r.settle(); r.File() != before || r.claims() != "top 1 2; web 3" || len(r.changedKeys()) > 0 {
					r.Errorf("the file has changed, or the host claims %q", r.claims())
				}
			})
		})
	}
}

func TestReloadRetriesARollbackThatFails(t *testing.T) {
	withRig(t, "top 1"+port(81)+"; web 2", func(r *rig) {
		for _, undo := range []string{"top [1]", "top listens on 81"} {
			r.fail("web [2] routed", undo)
			if _, err := r.reload("top 1 routed" + port(82) + "; web 2 routed"); err == nil || !strings.Contains(err.Error(), "could not be undone") {
				r.Fatalf("%s fails: got %v", undo, err)
			}
			r.fail()
			if r.settle(); strings.Contains(describe(r.groups[0].VIPs.Active().VIP), "routed") {
				r.Error("the added route stays")
			}
		}
	})
}

func TestReloadWarnsOfAFailureAfterTheCommit(t *testing.T) {
	withRig(t, "top 1 routed", func(r *rig) {
		r.fail("top [1]")
		if answer, err := r.reload("top 1"); err != nil || len(answer.Warnings) != 1 || !strings.Contains(answer.Warnings[0], errInjected.Error()) {
			r.Fatalf("got %+v, %v", answer, err)
		}
		r.fail()
		if r.settle(); !strings.HasSuffix(r.takeTrace(), "; top [1]") {
			r.Error("the removed route stays")
		}
	})
}

func TestReloadDoesNotWarnOfAGroupThatStops(t *testing.T) {
	withRig(t, "top 1 2", func(r *rig) {
		r.groups[0].StopOnce()
		r.fail("top [1]")
		if answer, err := r.reload("top 1"); err != nil || len(answer.Warnings) > 0 {
			r.Errorf("got %+v, %v", answer, err)
		}
	})
}

func TestReloadBindsAMovedVIPBeforeItEnds(t *testing.T) {
	withRig(t, "top 1 2; web 3", func(r *rig) {
		synctest.Wait()
		web := r.groups[1].VIPs
		end, err := r.Lock.Begin(r.Context())
		r.must(err)
		defer end()
		if _, err = r.apply(r.Context(), r.groups, r.parse("top 1; web 3 2")); err != nil || len(web.Now().Withheld) > 0 {
			r.Errorf("%v is withheld: %v", web.Now().Withheld, err)
		}
	})
}

// withDispute runs a test on a host whose default group is blocked by VIP 2, which a peer has in the group web.
func withDispute(t *testing.T, test func(r *rig, top *Target, peer *election.Node)) {
	t.Helper()
	withRig(t, "top 1; web 3", func(r *rig) {
		r.foreign.Store(true)
		peer, _ := r.addPeer("web", "192.0.2.2")
		r.standby.Store(true)
		r.settle()
		r.must(r.applyNow(r.Context(), r.parse("top 1 2; web 3")))
		r.standby.Store(false)
		r.settle()
		synctest.Wait()
		test(r, r.groups[0], peer)
	})
}

func TestGroupWithoutAGrantServesOnlyAfterTheCommit(t *testing.T) {
	withDispute(t, func(r *rig, top *Target, _ *election.Node) {
		r.beforeChange = func() {
			if top.VIPs.Permit.Allows() {
				r.Error("the gate may open before the commit")
			}
		}
		if r.must(r.applyNow(r.Context(), r.parse("top 1; web 3 2"))); !top.VIPs.Permit.Allows() {
			r.Error("the gate stays closed")
		}
	})
}

func TestRollbackEndsOnlyItsOwnBlock(t *testing.T) {
	for _, earlier := range []bool{false, true} {
		withDispute(t, func(r *rig, top *Target, peer *election.Node) {
			if earlier {
				top.VIPs.Block()
			}
			r.fail("web [3 2]")
			err := r.applyNow(r.Context(), r.parse("top 1; web 3 2"))
			peer.Claims.Claim("web", nil)
			if r.settle(); err == nil || top.VIPs.Permit.Allows() == earlier {
				r.Errorf("blocked earlier: %t; the gate may open: %t; %v", earlier, top.VIPs.Permit.Allows(), err)
			}
		})
	}
}

// changedKeys returns the group and the keys of each configuration_changed event.
func (r *rig) changedKeys() (all []string) {
	for _, entry := range r.logs.FilterMessage(events.ConfigurationChanged.Message()).All() {
		all = append(all, fmt.Sprint(entry.LoggerName, " ", entry.ContextMap()["keys"]))
	}
	return all
}

func TestReloadLogsTheChangedKeysOfEachGroup(t *testing.T) {
	withRig(t, "top 1; web 2; db 3", func(r *rig) {
		_, err := r.reload("top 1; web 2 | preempt: true; db 3")
		if got := r.changedKeys(); err != nil || !slices.Equal(got, []string{"top [groups.web.preempt]", "web [groups.web.preempt]"}) {
			r.Errorf("the events are %q: %v", got, err)
		}
	})
}

func TestReloadSetsTheChecksAndTheLog(t *testing.T) {
	withRig(t, "top 1", func(r *rig) {
		g := r.groups[0]
		g.Level.SetLevel(zap.DebugLevel)
		_, err := r.reload("top 1 | log: {format: json}, checks: [{name: app, script: /bin/true}]")
		r.must(err)
		var checks []string
		for _, c := range g.Monitor.Checks() {
			checks = append(checks, c.Name)
		}
		if !slices.Equal(checks, []string{"feature", "app", "port"}) || !g.JSON.Load() || g.Level.Level() != zap.DebugLevel {
			r.Errorf("the checks are %q, JSON is %t, and the operator's level is now %s", checks, g.JSON.Load(), g.Level)
		}
		if _, err := r.reload("top 1 | log: {level: warn}"); err != nil || g.Level.Level() != zap.WarnLevel {
			r.Errorf("the level is %s: %v", g.Level, err)
		}
	})
}

func TestRemovedGroupKeepsItsClaimUntilItHasStopped(t *testing.T) {
	withRig(t, "top 1; web 2 3", func(r *rig) {
		_, err := r.reload("top 1 2")
		r.must(err)
		web := r.groups[1].Current.Load()
		r.settle()
		if trace := r.takeTrace(); trace != "web [3]; web stops" || r.claims() != "top 1 2; web 2 3" || len(web.VIP.Addresses) != 1 {
			r.Errorf("after %q the host claims %q, and web has %v", trace, r.claims(), web.VIP.Addresses)
		}
		if withheld := r.groups[0].VIPs.Now().Withheld; len(withheld) != 1 {
			r.Errorf("top withholds %v", withheld)
		}
	})
}

func TestGroupRestartsOnlyIfTheHostOutlivesIt(t *testing.T) {
	withRig(t, "top 1; web 2", func(r *rig) {
		top, web, gone := r.groups[0], r.groups[1], r.File().In("gone")
		if top.RestartsFor(gone) || !web.RestartsFor(gone) || web.RestartsFor(web.Current.Load()) {
			r.Error("only a named group that leaves the file must restart")
		}
		if web.StopOnce(); !web.RestartsFor(web.Current.Load()) {
			r.Error("a group that is stopping goes on")
		}
	})
}

func TestReloadStopsTheServiceOnlyOfARemovedDefaultGroup(t *testing.T) {
	for _, c := range []struct {
		from, to string
		stops    bool
	}{
		{"top 1" + hooked, "top", true},
		{"top 1" + hooked, "top 1", false},
		{"top 1" + hooked, "top 3" + hooked, false},
	} {
		withRig(t, c.from+"; web 2 4", func(r *rig) {
			r.fail("top STOP")
			answer, err := r.reload(c.to + "; web 2")
			warns := strings.Contains(strings.Join(answer.Warnings, ""), "the STOP hook failed")
			if trace := r.takeTrace(); err != nil || strings.HasSuffix(trace, "web [2]; top STOP fails") != c.stops || warns != c.stops {
				r.Errorf("from %q to %q: got %q and %q: %v", c.from, c.to, trace, answer.Warnings, err)
			}
		})
	}
}

func TestReloadClaimsForAGroupThatIsNotFoundedYet(t *testing.T) {
	withRig(t, "db 3; top 1", func(r *rig) {
		for _, file := range []string{"db 3; top 1; web 2", "db 3; top 1"} {
			_, err := r.reload(file)
			if r.settle(); err != nil || r.claims() != file {
				r.Errorf("the host claims %q, want %q: %v", r.claims(), file, err)
			}
		}
	})
}

func TestReloadMovesNoVIPDuringAShutdown(t *testing.T) {
	withRig(t, "top 1 2; web 3", func(r *rig) {
		r.Stopping = func() bool { return true }
		if _, err := r.reload("top 1; web 3 2"); !strings.Contains(details(err), "while vipd stops") || r.takeTrace() != "" {
			r.Errorf("got %v", err)
		}
		if _, err := r.reload("top 1; web 3"); err != nil {
			r.Errorf("a removal: %v", err)
		}
	})
}

// applyNow skips the validation, as when a peer's claim arrives after it.
func (r *rig) applyNow(ctx context.Context, next *config.Config) error {
	end, err := r.Lock.Begin(ctx)
	r.must(err)
	defer end()
	_, err = r.apply(ctx, r.groups, next)
	return err
}

func TestOnlyAHolderNeedsTheGrantForANewVIP(t *testing.T) {
	for _, standby := range []bool{false, true} {
		withRig(t, "top 1", func(r *rig) {
			r.addPeer("web", "192.0.2.2")
			r.standby.Store(standby)
			r.settle()
			err := r.applyNow(r.Context(), r.parse("top 1 2"))
			withholds := len(r.groups[0].VIPs.Now().Withheld) == 1
			if trace := r.takeTrace(); (err == nil) != standby || withholds != standby || trace != "" {
				r.Errorf("on a standby: %t; got %q and %v", standby, trace, err)
			}
		})
	}
}

func TestCatchUpAppliesAMissedFileOnceItCan(t *testing.T) {
	withRig(t, "top 1; web 2", func(r *rig) {
		web := r.groups[1]
		r.setGroups(r.groups[:1])
		_, err := r.reload("top 1; web 2 3")
		r.must(err)
		r.fail("web [2 3]")
		time.AfterFunc(5*time.Second, func() { r.fail() })
		r.must(r.CatchUp(r.Context(), web))
		r.wantServing(web)
		if warnings := r.logs.FilterLevelExact(zap.WarnLevel).FilterMessageSnippet("not applied").Len(); web.Current.Load() != r.File().In("web") || warnings != 1 {
			r.Errorf("the group has %v after %d warnings", web.Current.Load().VIP.Addresses, warnings)
		}
	})
}
