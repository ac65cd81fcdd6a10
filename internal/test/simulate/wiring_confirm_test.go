package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/test/ocftest"
)

func (h *host) confirmStopped(t *testing.T, node string) error {
	return h.session().operators.(control.StopConfirmer).ConfirmStopped(t.Context(), control.Target{Node: node})
}

// The holder stops with a resource that does not, on a network that is slower than its shutdown.
func TestFailedStopOutlastsTheDaemonUntilItIsConfirmed(t *testing.T) {
	wired(t, withResource, func(r *rig) {
		r.delayAll(20 * time.Millisecond)
		r.vm1.breakStop(ocftest.Lies)
		r.mu.Lock()
		r.vm1.down = true
		r.mu.Unlock()
		r.vm1.session().session.Stop()
		r.within(3*time.Second, "vm1 has exited", func() bool { return r.daemonOf(r.vm1) == nil })
		r.throughout(2*time.Second, "the resource runs only where it did not stop", r.runsOnlyOn(r.vm1))
		r.vm1.setResources(false)
		r.must(r.vm3.confirmStopped(r.t, "vm1"))
		r.within(2*time.Second, "the resource starts", r.runsOnlyOn(r.serving(false).host))
	})
}

func TestConfirmationOfAStopIsGivenOnTheHostIfItRuns(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		r.strand(r.vm2)
		failed := func() bool { return r.vm2.session().node.RecordedStopFailure() != "" }
		for node, want := range map[string]string{"vm2": "vipd runs on vm2", r.vm2.session().node.Status().ID: "vipd runs on vm2", "vm9": "vm9"} {
			if err := r.vm1.confirmStopped(r.t, node); err == nil || !strings.Contains(err.Error(), want) {
				r.t.Errorf("for %s: got %v, want %q", node, err, want)
			}
		}
		r.must(r.vm2.confirmStopped(r.t, "vm1"))
		r.throughout(200*time.Millisecond, "the failure stays on record", failed)
		r.must(r.vm2.confirmStopped(r.t, ""))
		r.within(2*time.Second, "the record is cleared", func() bool { return !failed() })
	})
}

func TestConfirmationOfAStopFailsWithoutALeader(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		r.strand(r.vm2)
		r.vm2.retire()
		if r.vm1.confirmStopped(r.t, "vm2") == nil {
			r.t.Error("the confirmation succeeds, and the cluster cannot record it")
		}
	})
}

func TestConfirmationWithoutAFailedStopDoesNothing(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		r.vm2.retire()
		r.must(r.vm1.confirmStopped(r.t, "vm2")) // a write would fail without the quorum
	})
}

func TestMemberWithAFailedStopStaysUntilItsResourceHasStopped(t *testing.T) {
	two := control.Leaving{TwoVoters: true}
	leave := func(r *rig) error { return r.vm3.session().operators.Leave(r.t.Context(), two) }
	remove := func(r *rig) error {
		return r.vm2.session().operators.Remove(r.t.Context(), control.Removal{Node: "vm3", Leaving: two})
	}
	strand := func(r *rig) { r.strand(r.vm3) }
	for name, c := range map[string]struct {
		before  func(*rig)
		command func(*rig) error
	}{
		"a standby leaves":     {strand, leave},
		"a standby is removed": {strand, remove},
		"a standby is removed by its ID": {strand, func(r *rig) error {
			return r.vm2.session().operators.Remove(r.t.Context(), control.Removal{Node: r.vm3.ids[0], Leaving: two})
		}},
		"the holder leaves": {func(r *rig) {
			r.moveTo(r.vm3)
			r.awaitService(r.vm3)
			r.vm3.breakStop(ocftest.Lies)
		}, leave},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, withResource, func(r *rig) {
				c.before(r)
				if err := c.command(r); err == nil || !strings.Contains(hint.Text(err), "`vipd confirm-stopped vm3`") {
					r.t.Fatalf("while the resource runs on vm3: %v", err)
				}
				r.within(3*r.detect, "another host holds", func() bool { return r.vm1.session().node.Lease().Held || r.vm2.session().node.Lease().Held })
				other := r.vm1
				if other.session().node.Lease().Held {
					other = r.vm2
				}
				r.must(other.session().operators.Remove(r.t.Context(), control.Removal{Node: other.name, DryRun: true}))
				r.vm3.setResources(false)
				r.within(10*time.Second, "vipd sees that it has stopped", func() bool { return r.vm3.session().node.RecordedStopFailure() == "" })
				time.Sleep(r.detect)
				r.must(c.command(r))
			})
		})
	}
}
