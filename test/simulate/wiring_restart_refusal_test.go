package simulate

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/daemon/restart"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// refusesRestart checks that the daemon of h keeps running, for a reason that contains want.
func (r *rig) refusesRestart(h *host, want string) {
	r.t.Helper()
	d := h.session()
	err := d.restart(r.t.Context())
	if err == nil || h.session() != d {
		r.t.Fatalf("%s has restarted; want the refusal %q", h.name, want)
	}
	if e := control.ErrorOf(err); !strings.Contains(e.Message+e.Details, want) {
		r.t.Fatalf("got the refusal %q, %q; want %q", e.Message, e.Details, want)
	}
}

// Only the new binary can read the file, so no reload can apply it first.
func TestRestartOfAHolderIsRefusedIfItsLayoutWouldDiffer(t *testing.T) {
	var b binary
	wired(t, Profile{Nodes: 1, Units: true}, func(r *rig) {
		b.newerFile.Store(true)
		r.vm1.edited.Store(true) // adds a unit
		r.refusesRestart(r.vm1, "would not have the same VIPs, routes and services")
		if r.dryRun(r.vm1) == nil {
			r.t.Error("a dry run finds no obstacle")
		}
		r.vm1.edited.Store(false)
		if outcome := r.restart(r.vm1); len(outcome.Kept) != 1 {
			r.t.Errorf("with the same layout: %+v", outcome)
		}
	}, b.install)
}

func TestRestartIsRefusedIfTheBinaryCouldNotContinue(t *testing.T) {
	var b binary
	wired(t, alone, func(r *rig) {
		for want, change := range map[string]func(*restart.Plan){
			"line 3 is wrong":                func(p *restart.Plan) { p.Refusal = "line 3 is wrong" },
			"cannot take over from this one": func(p *restart.Plan) { p.Formats = []int{restart.Format + 1} },
			"node.address can't change":      func(p *restart.Plan) { p.Address = netip.MustParseAddrPort("10.11.12.99:7600") },
			"data_dir can't change":          func(p *restart.Plan) { p.DataDir = "/elsewhere" },
			"socket can't change":            func(p *restart.Plan) { p.Socket = "/elsewhere" },
			"cannot arm its gate: no room":   func(p *restart.Plan) { p.GateErrors = map[string]string{"": "no room"} },
		} {
			b.plan = func(p *restart.Plan) error { change(p); return nil }
			r.refusesRestart(r.vm1, want)
		}
		b.plan = func(p *restart.Plan) error { *p = restart.Plan{}; return errors.New("no such file") }
		r.refusesRestart(r.vm1, "no such file")
		r.refusesRestart(r.vm1, "keeps running unchanged")
	}, b.install)
}

func TestRestartOutsideAClusterMayChangeTheAddress(t *testing.T) {
	b := binary{plan: func(p *restart.Plan) error { p.Address = netip.MustParseAddrPort("10.11.12.99:7600"); return nil }}
	wired(t, alone, func(r *rig) { r.must(r.dryRun(r.addHost("vm2", b.install))) })
}

// The new process would have to be elected, which needs a write on the other host.
func TestRestartOfAHolderIsRefusedIfAVoterCannotWrite(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		r.vm2.disk.set(diskFaults{readOnly: true})
		r.refusesRestart(r.vm1, "too few members can write")
	})
}

func TestRestartOfAHolderIsRefusedIfItsDiskHangsAtTheLastMoment(t *testing.T) {
	var b binary
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		b.flushed = func() {
			r.stallDisk(r.vm1)
			operators := r.vm1.session().operators
			r.running.Go(func() { _ = operators.Freeze(r.t.Context()) }) // it only has to begin a write
			time.Sleep(2 * time.Second)                                  // the restart holds commits back for a second
		}
		r.refusesRestart(r.vm1, "data directory hangs")
	}, b.install)
}

func TestRestartIsRefusedIfTheReloadIs(t *testing.T) {
	var unfit error
	wired(t, alone, func(r *rig) {
		unfit = errors.New("no such unit")
		r.vm1.edited.Store(true)
		r.refusesRestart(r.vm1, "no such unit")
		r.vm1.edited.Store(false)
		if outcome := r.restart(r.vm1); len(outcome.Kept) != 1 {
			r.t.Errorf("with an unchanged file: %+v", outcome)
		}
	}, rewiring(func(_ *vipd, cfg *daemon.Config) {
		cfg.Host.File.Fit = func(context.Context, *config.Config) error { return unfit }
	}))
}

func TestRestartAsAWitnessIsRefusedOnTheHolderOnly(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		for _, h := range r.hosts {
			h.rewrites(func(c *config.Config) { c.Node.Witness, c.VIP.Addresses, c.Checks = true, nil, nil })
		}
		r.refusesRestart(r.vm1, "this host holds")
		if r.restart(r.vm2); !r.vm2.session().agent.State().Policy.Witness {
			r.t.Error("the standby is no witness after its restart")
		}
	})
}

// The new process could not stop a service that its file no longer has.
func TestRestartWithAnotherLayoutIsRefusedAfterAFailedStop(t *testing.T) {
	var b binary
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		r.vm1.scripts.notify.fails.Store(true)
		r.moveTo(r.vm2)
		r.restart(r.vm1)
		if run := r.vm1.session().agent.State().Run; run.Service != dirty.MayRun || run.Failure == "" {
			r.t.Errorf("the restart has forgotten the failed stop: %+v", run)
		}
		b.plan = otherLayouts
		r.refusesRestart(r.vm1, "would not have the same VIPs")
	}, b.install)
}

// dryRun returns why a restart of h would be refused.
func (r *rig) dryRun(h *host) error {
	_, err := h.session().operators.Restart(r.t.Context(), control.Restart{DryRun: true})
	return err
}

func TestRestartIgnoresTheDetectOfTheFile(t *testing.T) {
	b := binary{plan: func(p *restart.Plan) error { p.Detect *= 2; return nil }}
	wired(t, Profile{Nodes: 1}, func(r *rig) { r.must(r.dryRun(r.vm1)) }, b.install)
}

// brokenGate is a kernel that says so.
type brokenGate struct{ daemon.Kernel }

func (brokenGate) Broken() error { return errKernel }

func TestRestartMayReplaceABrokenGateWithAnother(t *testing.T) {
	b := binary{plan: func(p *restart.Plan) error { p.GateErrors = map[string]string{"": "no room"}; return nil }}
	wired(t, Profile{Nodes: 1}, func(r *rig) { r.must(r.dryRun(r.vm1)) },
		b.install, rewiring(func(_ *vipd, cfg *daemon.Config) { cfg.Kernel = brokenGate{cfg.Kernel} }))
}

func TestRestartWithAnotherLayoutIsRefusedUnderALease(t *testing.T) {
	b := binary{plan: otherLayouts}
	wired(t, Profile{Nodes: 1, Fenced: true}, func(r *rig) {
		b.newerFile.Store(true)
		r.returnToRival(r.vm1) // so it has bound nothing
		if r.dryRun(r.vm1) == nil {
			r.t.Error("a dry run finds no obstacle")
		}
	}, b.install)
}

func TestRestartWithAnotherLayoutIsRefusedWhileAVIPIsBound(t *testing.T) {
	b := binary{plan: otherLayouts}
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		r.mu.Lock()
		r.vm1.kernel.faults.unbind = true
		r.vm1.disturb(time.Hour)
		r.mu.Unlock()
		r.moveTo(r.vm2)
		r.refusesRestart(r.vm1, "would not have the same VIPs")
	}, b.install)
}

func TestRestartMayGiveVIPsToAnEmptyDefaultGroup(t *testing.T) {
	var b binary
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		r.awaitService(r.vm1.group)
		b.newerFile.Store(true)
		r.vm1.layout.Store(&layout{"": {outside}, "web": {inside}})
		r.must(r.dryRun(r.vm1))
	}, b.install, laidOut(layout{"web": {inside}}))
}

// The new process would know nothing of a group that has left the file, and leave its service running.
func TestRestartIsRefusedIfTheFileChangesMeanwhile(t *testing.T) {
	var b binary
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		r.awaitService(r.vm1.group)
		b.flushed = func() { r.vm1.layout.Store(&layout{"": {outside}}) }
		r.refusesRestart(r.vm1, "was changed during the restart")
	}, b.install, twoGroups)
}
