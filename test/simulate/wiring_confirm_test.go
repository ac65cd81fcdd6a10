package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
)

func (h *host) confirmStopped(t *testing.T, node string) error {
	return h.session().operators.ConfirmStopped(t.Context(), control.Target{Node: node})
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

func TestConfirmationOfAStopReachesAHostThatRuns(t *testing.T) {
	for name, confirm := range map[string]func(r *rig) error{
		"on the host": func(r *rig) error { return r.vm2.confirmStopped(r.t, "") },
		"by name":     func(r *rig) error { return r.vm1.confirmStopped(r.t, "vm2") },
		"by ID":       func(r *rig) error { return r.vm1.confirmStopped(r.t, r.vm2.ids[0]) },
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, pairWithResource, func(r *rig) {
				r.strand(r.vm2)
				failed := func() bool { return r.vm2.session().node.RecordedStopFailure() != "" }
				if err := r.vm1.confirmStopped(r.t, "vm9"); err == nil || !strings.Contains(err.Error(), "vm9") {
					r.t.Errorf("for an unknown host: %v", err)
				}
				r.must(r.vm2.confirmStopped(r.t, "vm1"))
				r.throughout(200*time.Millisecond, "the failure stays on record", failed)
				r.mu.Lock()
				r.vm2.breakAgent("monitor", 1) // so vipd cannot see that it has stopped
				r.mu.Unlock()
				r.vm2.setResources(false)
				r.must(confirm(r))
				r.within(2*time.Second, "the record is cleared", func() bool { return !failed() })
			})
		})
	}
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

func TestMemberWithAFailedStopCannotLeaveUntilItsResourceHasStopped(t *testing.T) {
	for name, before := range map[string]func(*rig){
		"a standby": func(r *rig) { r.strand(r.vm3) },
		"the holder": func(r *rig) {
			r.moveTo(r.vm3)
			r.awaitService(r.vm3)
			r.vm3.breakStop(ocftest.Lies)
		},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, withResource, func(r *rig) {
				before(r)
				leave := func() error { return r.vm3.session().operators.Leave(r.t.Context(), control.Leaving{TwoVoters: true}) }
				if err := leave(); err == nil || !strings.Contains(hint.Text(err), "`vipd confirm-stopped vm3`") {
					r.t.Fatalf("while the resource runs on vm3: %v", err)
				}
				r.vm3.setResources(false)
				r.within(10*time.Second, "vipd sees that it has stopped", func() bool { return r.vm3.session().node.RecordedStopFailure() == "" })
				time.Sleep(r.detect)
				r.must(leave())
			})
		})
	}
}

// remove takes a host out of the cluster, by a command on another.
func (r *rig) remove(h, by *host) {
	r.t.Helper()
	r.mu.Lock()
	r.ledger.begins(h.ids...)
	r.mu.Unlock()
	r.must(by.session().operators.Remove(r.t.Context(), control.Removal{Node: h.name, TwoVoters: true}))
}

func TestRemovedHostStaysDirtyUntilItIsConfirmed(t *testing.T) {
	wired(t, withResource, func(r *rig) {
		r.strand(r.vm3)
		r.vm3.abandon()
		r.remove(r.vm3, r.vm2)
		r.moveTo(r.vm2)
		r.throughout(2*time.Second, "the resource runs only where it did not stop", r.runsOnlyOn(r.vm3))
		if r.vm1.session().hinted() != r.vm3 {
			r.t.Errorf("vm1 says: %s", r.vm1.warnings(r.t))
		}
		r.vm3.retire()
		r.must(r.vm1.confirmStopped(r.t, "vm3"))
		r.awaitService(r.vm2)
	})
}

// A removed host can't write its record. It must leave before it can join again, and give proof.
func TestRemovedHostLeavesAlthoughTheLogHasItAsDirty(t *testing.T) {
	for name, stops := range map[string]bool{"it has stopped": true, "its stop fails": false} {
		t.Run(name, func(t *testing.T) {
			wired(t, withResource, func(r *rig) {
				r.strand(r.vm3)
				r.remove(r.vm3, r.vm2)
				r.vm3.setResources(!stops)
				time.Sleep(15 * time.Second)
				began := time.Now()
				r.must(r.vm3.session().operators.Leave(r.t.Context(), control.Leaving{TwoVoters: true}))
				if took := time.Since(began); took > 2*r.detect {
					r.t.Errorf("it has taken %s", took)
				}
			})
		})
	}
}

// After a rotation of the CA, no member can tell the host of its removal.
func TestRemovedHostThatMissedARotationLeavesAlthoughTheLogHasItAsDirty(t *testing.T) {
	for name, stops := range map[string]bool{"it has stopped": true, "its stop fails": false} {
		t.Run(name, func(t *testing.T) {
			wired(t, withResource, func(r *rig) {
				r.strand(r.vm3)
				r.vm3.abandon()
				r.remove(r.vm3, r.vm2)
				r.must(r.vm2.session().node.PKI.Rotate(r.t.Context()))
				time.Sleep(time.Minute)
				r.mu.Lock()
				r.vm3.down = false
				r.mu.Unlock()
				r.vm3.boot()
				time.Sleep(15 * time.Second)
				r.vm3.setResources(!stops)
				time.Sleep(15 * time.Second)
				if r.vm3.session().node.Status().Removed {
					r.t.Fatal("vm3 was told of its removal")
				}
				r.must(r.vm3.session().leave(r.t.Context()))
				r.within(time.Minute, "vm3 belongs to no cluster", func() bool {
					d := r.vm3.session()
					return d != nil && d.node.Status().Cluster == ""
				})
			})
		})
	}
}

// Silence is no proof of a removal, so a member that is cut off keeps its data.
func TestMemberThatReachesNobodyCannotLeave(t *testing.T) {
	wired(t, withResource, func(r *rig) {
		r.strand(r.vm3)
		r.vm1.retire()
		r.vm2.retire()
		time.Sleep(15 * time.Second)
		if err := r.vm3.session().leave(r.t.Context()); err == nil {
			r.t.Error("vm3 has left")
		}
		if !r.vm3.session().node.Status().Member {
			r.t.Error("vm3 has forgotten its cluster")
		}
	})
}

func TestLeaveThatCannotRemoveTheVIPEndsInANewProcess(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		refuse := func(refuses bool) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.vm3.kernel.faults.unbind = refuses
			r.ledger.begins(r.vm3.ids...)
		}
		d := r.vm3.session()
		refuse(true)
		r.must(d.leave(r.t.Context()))
		r.within(r.detect, "the process ends", d.process.dead.Load)
		refuse(false)
		r.must(r.joinAll())
	})
}
