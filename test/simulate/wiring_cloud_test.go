package simulate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/health"
	reconciler "github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/diag"
)

func quickProvider(h *host) {
	h.world.provider.interval, h.world.provider.delay = 30*time.Second, 10*time.Millisecond
}

func (r *rig) awaitClaim(address string, h *host) {
	r.t.Helper()
	r.within(5*time.Second, address+" points at "+h.name, func() bool { return r.provider.target(address) == h.name })
}

// The default group gets the VIP of db, whose slow STOP hook delays the grant.
func TestCloudAddressIsNotClaimedBeforeItsGrant(t *testing.T) {
	wired(t, Profile{Nodes: 1, Cloud: true}, func(r *rig) {
		r.awaitClaim(inside, r.vm1)
		r.provider.steal()
		r.vm1.in("db").scripts.notify.hangs.Store(int64(4 * time.Second))
		r.running.Go(func() { _ = r.vm1.deploy(layout{"": {inside}}, nil, nil) }) // the claim below shows its success
		r.throughout(4*time.Second, "nobody claims the address", func() bool { return r.provider.target(inside) == "" })
		r.awaitClaim(inside, r.vm1)
	}, quickProvider, laidOut(layout{"": {outside}, "db": {inside}}))
}

func TestClientsAreNotServedWhileTheCloudAddressPointsElsewhere(t *testing.T) {
	wired(t, Profile{Nodes: 1, Cloud: true}, func(r *rig) {
		served := func() bool {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.inspectClients()
			return r.clients.visits[len(r.clients.visits)-1].served != nil
		}
		r.awaitClaim(outside, r.vm1)
		r.within(time.Second, "clients are served", served)
		if r.provider.steal(); served() {
			r.t.Error("a client is served at a stolen address")
		}
	}, quickProvider, laidOut(layout{"": {outside}}))
}

var pairInCloud = Profile{Nodes: 2, TwoVoters: true, Cloud: true}

func (p *provider) callCount() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.calls
}

func TestCloudDriverGetsTheSettingsOfTheGroup(t *testing.T) {
	var got reconciler.Target
	wired(t, Profile{Nodes: 1, Cloud: true}, func(r *rig) {
		r.awaitClaim(outside, r.vm1)
		r.within(3*time.Second, "the holder reports the confirmation", func() bool { return r.holding(r.vm1).Cloud == reconciler.Confirmed })
		if env := got.Env(); got.Interface != "eth0" || got.Settings.Interval != 30*time.Second || !slices.Contains(env, "VIPD_NODE=vm1") {
			r.t.Errorf("the target is %+v, with %q", got, env)
		}
	}, quickProvider, func(h *host) { h.settings.Hooks.Interface = "eth0" },
		rewiring(func(_ *vipd, cfg *daemon.Config) {
			open := cfg.Services.Cloud
			cfg.Services.Cloud = func(t reconciler.Target) reconciler.Driver {
				got = t
				return open(t)
			}
		}))
}

// A host whose disk hangs could not be elected, and still holds.
func TestScriptOfAHolderWithAHangingDiskGetsItsName(t *testing.T) {
	var got reconciler.Target
	wired(t, Profile{Nodes: 1, Cloud: true}, func(r *rig) {
		r.awaitClaim(outside, r.vm1)
		d := r.vm1.session()
		r.stallDisk(r.vm1)
		r.running.Go(func() { _ = d.operators.Freeze(r.t.Context()) }) // it only has to begin a write
		r.within(time.Minute, "vm1 notices", func() bool { return !d.node.Status().Leader.Able })
		if env := got.Env(); !slices.Contains(env, "VIPD_LEADER=vm1") {
			r.t.Errorf("the script gets %q", env)
		}
	}, quickProvider, rewiring(func(_ *vipd, cfg *daemon.Config) {
		open := cfg.Services.Cloud
		cfg.Services.Cloud = func(t reconciler.Target) reconciler.Driver {
			got = t
			return open(t)
		}
	}))
}

func TestCloudIsLeftAloneOnceItsKeyIsRemoved(t *testing.T) {
	var monitor *health.Monitor
	wired(t, Profile{Nodes: 1, Cloud: true}, func(r *rig) {
		r.awaitClaim(outside, r.vm1)
		if checks := monitor.Checks(); len(checks) != 2 || !checks[0].Holder {
			r.t.Errorf("with the key, the checks are %+v", checks)
		}
		r.vm1.edited.Store(true)
		r.vm1.reloads(r.t)
		r.provider.steal()
		r.throughout(3*time.Second, "nobody claims", func() bool { return r.provider.target(outside) == "" })
		if checks := monitor.Checks(); len(checks) != 1 {
			r.t.Errorf("the checks are %+v", checks)
		}
	}, quickProvider, rewiring(func(_ *vipd, cfg *daemon.Config) { monitor = cfg.Services.Checks }))
}

// The default group keeps its key cloud, as it does for a moment in a reload.
func TestCloudIsNotClaimedByAGroupWithoutVIPs(t *testing.T) {
	wired(t, Profile{Nodes: 1, Cloud: true}, func(r *rig) {
		r.awaitClaim(outside, r.vm1)
		r.vm1.rewrites(func(c *config.Config) { c.VIP.Addresses = nil })
		r.vm1.reloads(r.t)
		before := r.provider.callCount()
		r.throughout(3*time.Second, "the provider gets no call", func() bool { return r.provider.callCount() == before })
	}, quickProvider)
}

func TestCloudIsNotClaimedBeforeThePreviousHolderIsFenced(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true, Cloud: true, Fenced: true}, func(r *rig) {
		r.awaitClaim(outside, r.vm1)
		r.vm1.scripts.notify.fails.Store(true)
		r.vm2.scripts.fence.fails.Store(true)
		r.moveTo(r.vm2)
		r.throughout(2*time.Second, "the address points at vm1", func() bool { return r.provider.target(outside) == "vm1" })
		if h := r.holding(r.vm2); h.Cloud != "" {
			r.t.Errorf("vm2 reports %+v", h)
		}
	}, quickProvider)
}

func TestCloudRefusalOfTheHolderAloneMovesTheVIPAtOnce(t *testing.T) {
	wired(t, pairInCloud, func(r *rig) {
		r.within(9*time.Second, "the address points at vm2", func() bool { return r.provider.target(outside) == "vm2" })
	}, quickProvider, func(h *host) { h.world.provider.set(callsRefused, h.world.hosts[0]) })
}

func TestCloudRefusalOfAllHostsMovesNothing(t *testing.T) {
	wired(t, pairInCloud, func(r *rig) {
		r.throughout(25*time.Second, "vm1 serves", r.vm1.isServing)
		if h := r.holding(r.vm1); h.Cloud != reconciler.Pending || h.CloudError == "" {
			r.t.Errorf("vm1 reports %+v", h)
		}
	}, quickProvider, func(h *host) { h.world.provider.set(callsRefused, h) })
}

func TestUnconfirmedClaimIsDowntimeUntilItsKeyIsRemoved(t *testing.T) {
	wired(t, Profile{Nodes: 1, Cloud: true}, func(r *rig) {
		isDown := func() bool { return hasOpenDowntime(r.vm1.status(r.t)) }
		r.awaitClaim(outside, r.vm1)
		time.Sleep(reconciler.SettleTime)
		r.provider.set(callsLost, r.vm1)
		r.provider.steal()
		r.within(time.Minute, "a downtime begins", isDown)
		r.provider.set(callsRefused, r.vm1) // so that no call is under way, whose end would be announced too
		time.Sleep(2 * callTimeout)
		r.vm1.edited.Store(true)
		r.vm1.reloads(r.t)
		r.within(time.Second/10, "it ends", func() bool { return !isDown() })
	}, quickProvider)
}

func TestCloudThatAStandbyCannotReachRefusesATransferToIt(t *testing.T) {
	wired(t, pairInCloud, func(r *rig) {
		r.awaitClaim(outside, r.vm1)
		r.throughout(20*time.Second, "vm1 serves", r.vm1.isServing)
		for _, order := range []control.Transfer{{}, {Node: "vm2"}, {Node: "vm2", DryRun: true}} {
			if _, err := r.vm1.session().operators.Transfer(r.t.Context(), order); !strings.Contains(fmt.Sprint(err), "vm2 would not serve") {
				r.t.Errorf("%+v: %v", order, err)
			}
		}
		if _, err := r.vm1.session().operators.Transfer(r.t.Context(), control.Transfer{At: time.Now().Add(2 * time.Second)}); err != nil {
			r.t.Errorf("a schedule: %v", err)
		}
		r.throughout(5*time.Second, "vm1 serves", r.vm1.isServing)
		r.provider.set("", r.vm2)
		r.throughout(40*time.Second, "vm1 serves", r.vm1.isServing)
		if _, err := r.vm1.session().operators.Transfer(r.t.Context(), control.Transfer{}); err != nil {
			r.t.Errorf("once it has access: %v", err)
		}
	}, quickProvider, func(h *host) { h.world.provider.set(callsFail, h.world.hosts[1]) })
}

func TestCloudThatOnlyAStandbyReachesMovesTheVIP(t *testing.T) {
	wired(t, pairInCloud, func(r *rig) {
		r.within(25*time.Second, "the address points at vm2", func() bool { return r.provider.target(outside) == "vm2" })
	}, quickProvider, func(h *host) { h.world.provider.set(callsFail, h.world.hosts[0]) })
}

func TestCloudThatNobodyReachesMovesNothing(t *testing.T) {
	wired(t, pairInCloud, func(r *rig) {
		r.throughout(25*time.Second, "vm1 serves", r.vm1.isServing)
		if r.says(r.vm2, diag.CloudUnconfirmed).Code == "" || r.says(r.vm1, diag.CloudNoAccess).Subject != "vm2" {
			r.t.Errorf("vm1 says %q, and vm2 %q", r.vm1.warnings(r.t), r.vm2.warnings(r.t))
		}
	}, quickProvider, func(h *host) { h.world.provider.set(callsFail, h) })
}

func TestCloudIsNotCalledByAHostOutsideTheCluster(t *testing.T) {
	wired(t, Profile{Nodes: 1, Cloud: true}, func(r *rig) {
		r.addHost("vm2")
		r.throughout(3*time.Second, "the provider gets no call", func() bool { return r.provider.callCount() == 0 })
	}, quickProvider, func(h *host) { h.edited.Store(true) })
}

// Only vm3 has the key. It is removed while it is off, so its log still has it as a member.
func TestCloudIsNotCalledByARemovedHost(t *testing.T) {
	wired(t, Profile{Nodes: 3, Cloud: true}, func(r *rig) {
		r.vm3.retire()
		r.mu.Lock()
		r.ledger.begins(r.vm3.ids...)
		r.mu.Unlock()
		r.must(r.vm1.session().node.Joiner.Remove(r.t.Context(), "vm3"))
		r.vm3.reinstate()
		r.within(3*r.detect, "vm3 knows that it was removed", func() bool { return r.vm3.session() != nil && r.vm3.session().node.Status().Removed })
		time.Sleep(time.Second)
		before := r.provider.callCount()
		r.throughout(3*time.Second, "the provider gets no call", func() bool { return r.provider.callCount() == before })
	}, func(h *host) { h.world.provider.interval = time.Second; h.edited.Store(h.name != "vm3") })
}

// A member that becomes reachable may have calls on their way.
func TestCloudIsReadSoonAfterAMemberAppears(t *testing.T) {
	wired(t, Profile{Nodes: 1, TwoVoters: true, Cloud: true}, func(r *rig) {
		time.Sleep(40 * time.Second) // until the reads have slowed down
		r.provider.steal()
		r.must(r.join(r.addHost("vm2"), r.vm1.session()))
		r.awaitClaim(outside, r.vm1)
	}, quickProvider, func(h *host) { h.world.provider.interval = time.Hour })
}

// Another host may have held between the two terms, and would have to be fenced first.
func TestCloudIsNotClaimedBeforeTheAgentKnowsTheTerm(t *testing.T) {
	var kernel snag
	wired(t, pairInCloud, func(r *rig) {
		r.awaitClaim(outside, r.vm1)
		r.vm2.session().pause()
		release := r.hangAgent(&kernel)
		time.AfterFunc(2*r.detect, r.provider.steal)
		r.interruptLease()
		r.throughout(time.Second, "nobody claims", func() bool { return r.provider.target(outside) == "" })
		release()
		r.awaitClaim(outside, r.vm1)
	}, quickProvider, kernel.inKernelOfVM1)
}

// The host verifies its access while it waits for the other owner to go.
func TestCloudAccessOfTheHolderItselfMovesNothing(t *testing.T) {
	wired(t, Profile{Nodes: 1, Cloud: true}, func(r *rig) {
		r.returnToRival(r.vm1)
		r.provider.set(callsFail, r.vm1)
		r.setRival(false)
		r.within(15*time.Second, "vm1 serves", r.vm1.isServing)
		r.throughout(25*time.Second, "the service has not failed", func() bool { return r.vm1.session().agent.State().Service.Failure == "" })
	}, quickProvider)
}

// Only vm3 reaches the provider. vm2 would hand over 20 s after it has begun to hold.
func TestCloudAccessOfAHostThatIsGoneMovesNothing(t *testing.T) {
	for name, test := range map[string]struct {
		after time.Duration
		goes  func(*host)
	}{"crashed": {10 * time.Second, (*host).retire}, "stopped": {19 * time.Second, (*host).shutDown}} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 3, Cloud: true, Detect: 5 * time.Second}, func(r *rig) {
				r.provider.set(callsFail, r.vm1, r.vm2)
				r.moveTo(r.vm2)
				time.Sleep(test.after)
				test.goes(r.vm3)
				r.throughout(25*time.Second-test.after, "vm2 serves", r.vm2.isServing)
			}, quickProvider)
		})
	}
}

func TestCloudConfirmationSurvivesARestart(t *testing.T) {
	silent := false
	wired(t, Profile{Nodes: 1, Cloud: true}, func(r *rig) {
		r.within(8*time.Second, "the holder reports the confirmation", func() bool { return r.holding(r.vm1).Cloud == reconciler.Confirmed })
		silent = true
		r.restart(r.vm1)
		r.within(3*time.Second, "the new process knows of it", func() bool { return r.holding(r.vm1).Cloud == reconciler.Unknown })
	}, quickProvider, rewiring(func(_ *vipd, cfg *daemon.Config) {
		if silent {
			cfg.Services.Cloud = func(reconciler.Target) reconciler.Driver { return noProvider{} }
		}
	}))
}

// noProvider is a driver whose provider refuses each call.
type noProvider struct{}

func (noProvider) Read(context.Context) ([]reconciler.Write, error) {
	return nil, reconciler.ErrRefused
}
func (noProvider) Verify(context.Context) error { return reconciler.ErrRefused }
