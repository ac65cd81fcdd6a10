package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

// failFencing makes the fence hooks of all hosts fail, or work again.
func (w *world) failFencing(fails bool) {
	for _, h := range w.hosts {
		h.scripts.fence.fails.Store(fails)
	}
}

// replaceHolder lets the holder vm1 crash, and gives its name to the fourth machine before anybody has fenced it.
func (r *rig) replaceHolder() {
	r.t.Helper()
	r.failFencing(true)
	r.vm1.retire()
	r.within(3*r.detect, "a successor tries to fence", func() bool { return len(r.calls(fence)) > 0 })
	next := r.serving(false)
	r.replace(r.vm1, next.host)
	r.must(r.join(r.addHost("vm1"), next))
	r.failFencing(false)
}

// The agent's targets go by name, so it would switch off the replacement.
func TestFenceAgentIsNotCalledForAReplacement(t *testing.T) {
	wired(t, Profile{Nodes: 3, Fenced: true, Agent: true}, func(r *rig) {
		r.replaceHolder()
		before := len(r.calls(fence))
		r.throughout(6*time.Second, "no agent is called, and nobody serves", func() bool { return len(r.calls(fence)) == before && r.serving(true) == nil })
		next := r.serving(false).host
		if warnings := next.warnings(r.t); !strings.Contains(warnings, "another host has taken the name of the previous holder vm1") {
			r.t.Errorf("%s says: %s", next.name, warnings)
		}
		r.must(next.confirmStopped(r.t, r.vm1.ids[0]))
		if r.awaitService(next); len(r.calls(fence)) != before {
			r.t.Error("after the confirmation the agent is called")
		}
	})
}

func TestFenceHookGetsTheAddressOfAReplacedHolder(t *testing.T) {
	wired(t, Profile{Nodes: 3, Fenced: true}, func(r *rig) {
		r.replaceHolder()
		next := r.serving(false)
		r.awaitService(next.host)
		calls := r.calls(fence)
		e := calls[len(calls)-1]
		if e.OldHolder != "vm1" || e.OldAddress != "10.11.12.4" || e.Leader != next.host.name ||
			e.Term != next.node.Lease().Term || e.Reason == "" {
			r.t.Errorf("the hook gets %+v", e)
		}
	})
}

var pairWithAgents = Profile{Nodes: 2, TwoVoters: true, Fenced: true, Agent: true}

// awaitFailover waits until h judges a failover that way.
func (r *rig) awaitFailover(h *host, state string) {
	r.t.Helper()
	for end := time.Now().Add(20 * time.Second); h.status(r.t).Failover.State != state; time.Sleep(time.Second) {
		if time.Now().After(end) {
			r.t.Fatalf("%s says %+v, want %s", h.name, h.status(r.t).Failover, state)
		}
	}
}

// awaitDiagnostic waits until the status of h has a code, and returns its diagnostic.
func (r *rig) awaitDiagnostic(h *host, code diag.Code) diag.Diagnostic {
	r.t.Helper()
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(time.Second) {
		if d := r.says(h, code); d.Code != "" {
			return d
		}
	}
	r.t.Fatalf("%s lacks %s: %s", h.name, code, h.warnings(r.t))
	return diag.Diagnostic{}
}

// The third host is a witness, which has no device.
func TestFenceDevicesOfTheOtherCandidatesAreTested(t *testing.T) {
	wired(t, Profile{Nodes: 3, Fenced: true, Agent: true}, func(r *rig) {
		r.awaitFailover(r.vm2, control.FailoverReady)
		reloaded, err := r.vm2.session().operators.Reload(r.t.Context(), control.Reload{})
		if r.must(err); len(reloaded.Warnings) > 0 {
			r.t.Errorf("the reload warns: %q", reloaded.Warnings)
		}
		if calls := r.callsThat(func(e hooks.Event) bool { return e.OldHolder == "vm3" }); len(calls) > 0 {
			r.t.Errorf("the device of the witness is tested: %+v", calls)
		}
		r.vm2.editFencing(func(b *bmc) { b.omitted.Store(&r.vm1.name) })
		r.awaitFailover(r.vm2, control.FailoverNotReady)
		r.vm2.rewrites(func(c *config.Config) { c.FenceProceeds = true })
		r.vm2.reloads(r.t)
		r.awaitFailover(r.vm2, control.FailoverUnknown)
	}, func(h *host) { h.settings.Node.Witness = h.name == "vm3" }, writing(func(c *config.Config) {
		if c.Node.Name == "vm1" {
			c.Hooks.Agent.Targets["vm3"] = c.Hooks.Agent.Targets["vm2"]
		}
	}))
}

func TestFenceTargetThatIsMissingIsReported(t *testing.T) {
	wired(t, pairWithAgents, func(r *rig) {
		r.vm1.scripts.device.omitted.Store(&r.vm2.name)
		reloaded, err := r.vm1.session().operators.Reload(r.t.Context(), control.Reload{})
		want := diag.FenceTargetMissing("vm2", []string{"vm1"})
		if r.must(err); len(reloaded.Warnings) != 1 || !strings.Contains(reloaded.Warnings[0], want.Text) {
			r.t.Errorf("the reload warns: %q", reloaded.Warnings)
		}
		if got := r.awaitDiagnostic(r.vm1, want.Code); got.Text != want.Text {
			r.t.Errorf("vm1 says %+v", got)
		}
	})
}

func TestFenceDeviceOfAnotherMachineIsReported(t *testing.T) {
	wired(t, pairWithAgents, func(r *rig) {
		if got := r.awaitDiagnostic(r.vm1, diag.CodeFenceUnavailable); got.Subject != "vm2" || !strings.Contains(got.Text, "the agent says that") {
			r.t.Errorf("vm1 says %+v", got)
		}
	}, func(h *host) { h.scripts.device.vacant.Store(new("vm2")) })
}

// The device of the holder fails from the start, and that of vm2 works.
func TestFenceDeviceThatFailsNeverCountsAsReady(t *testing.T) {
	wired(t, Profile{Nodes: 3, Fenced: true, Agent: true}, func(r *rig) {
		for range 12 {
			if s := r.vm2.status(r.t); s.Failover.State == control.FailoverReady {
				r.t.Fatal("vm2 says that a failover would work")
			}
			time.Sleep(time.Second)
		}
		if got := r.says(r.vm2, diag.CodeFenceUnavailable); got.Subject != "vm1" || !strings.Contains(got.Text, "vm2 and vm3 cannot fence vm1") {
			r.t.Errorf("vm2 says %+v", got)
		}
	}, func(h *host) { h.scripts.device.locked.Store(h.name == "vm1") })
}

func TestFenceDevicesAreTestedAgainAfterAFailedFencing(t *testing.T) {
	wired(t, Profile{Nodes: 3, Fenced: true, Agent: true}, func(r *rig) {
		time.Sleep(2 * r.detect)
		r.vm1.scripts.device.locked.Store(true)
		r.vm1.scripts.notify.fails.Store(true)
		r.moveTo(r.vm2)
		tests := func() int {
			return len(r.callsThat(func(e hooks.Event) bool { return e.OldHolder == "vm1" && e.State != fence }))
		}
		before := tests()
		r.within(35*time.Second, "the device of vm1 is tested", func() bool { return tests() > before })
	})
}

// The other owner may be the previous holder, with the cluster that it has recovered.
func TestPreviousHolderIsFencedOnlyOnceNoOtherMachineServes(t *testing.T) {
	wired(t, Profile{Nodes: 3, Fenced: true}, func(r *rig) {
		if r.returnToRival(r.vm2, r.vm3); len(r.calls(fence)) > 0 {
			r.t.Fatalf("while another machine serves: %+v", r.calls(fence))
		}
		r.setRival(false)
		if r.within(15*time.Second, "a host serves", func() bool { return r.serving(true) != nil }); r.fencings() != 1 {
			r.t.Errorf("%d fencings", r.fencings())
		}
	})
}

func TestDaemonStopsWhileItsFencingWaitsForAnotherOwner(t *testing.T) {
	wired(t, Profile{Nodes: 1, Fenced: true}, func(r *rig) {
		r.returnToRival(r.vm1)
		r.vm1.shutDown()
		r.within(r.detect, "vm1 has exited", func() bool { return r.daemonOf(r.vm1) == nil })
	})
}
