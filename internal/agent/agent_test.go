package agent

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/hint"
)

func TestALeaseIsServedAndLost(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.elect(3, true)
		want(t, h.since(), "bind, hook MASTER, hook done")
		h.elect(3, false)
		want(t, h.since(), "unbind, hook BACKUP, hook done")
	})
}

// The election measures for how long nobody held, from what the agent tells it.
func TestTheElectionKnowsWhetherThisHostHolds(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		wantTenure := func(want cluster.Tenure) {
			t.Helper()
			h.since()
			h.set(func() {
				if h.tenure != want {
					t.Errorf("it was told %+v, want %+v", h.tenure, want)
				}
			})
		}
		h.set(func() { h.hookTime = time.Second })
		h.elect(3, true)
		wantTenure(cluster.Tenure{Held: true, Term: 3, Why: "the service was being started"})
		time.Sleep(time.Second)
		wantTenure(cluster.Tenure{Held: true, Term: 3, Started: true, Up: true})
		h.agent.Report(HealthChanged{Reason: "appsvc: this is a drill", Drill: true})
		wantTenure(cluster.Tenure{Held: true, Term: 3, Started: true, Up: true})
		h.agent.Report(HealthChanged{Reason: "appsvc fails"}) // and no other host is there
		wantTenure(cluster.Tenure{Held: true, Term: 3, Started: true, Why: "appsvc fails"})
		h.elect(3, false)
		wantTenure(cluster.Tenure{Why: "appsvc fails"})
	})
}

func TestALeaseThatComesBackInTimeFindsAddressAndService(t *testing.T) {
	inBubbleWith(t, Policy{Grace: 5 * time.Second}, func(t *testing.T, h *host) {
		h.elect(3, true)
		want(t, h.since(), "bind, hook MASTER, hook done")
		h.elect(3, false)
		time.Sleep(3 * time.Second)
		h.set(func() { h.bound = false }) // as when the lifetime of the address has ended
		time.Sleep(time.Second)
		want(t, h.since(), "bind")
		h.elect(4, true)
		want(t, h.since(), "")
		h.elect(4, false)
		time.Sleep(4700 * time.Millisecond)
		want(t, h.since(), "")
		time.Sleep(100 * time.Millisecond)
		want(t, h.since(), "unbind, hook BACKUP, hook done")
	})
}

func TestNothingIsBoundWhileAnotherMemberLeads(t *testing.T) {
	inBubbleWith(t, Policy{Grace: time.Minute}, func(t *testing.T, h *host) {
		h.elect(3, true)
		h.since()
		h.elect(3, false)
		h.since()
		h.set(func() { h.bound, h.lease.Superseded = false, true }) // and no event has reported that yet
		time.Sleep(time.Second)
		want(t, h.since(), "hook BACKUP, hook done")
	})
}

func TestAnOperatorsTransferIsAnsweredWhenItIsDone(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.set(func() { h.other = &cluster.Member{Name: "vm2", Healthy: true} })
		h.elect(3, true)
		h.since()
		moved, err := h.agent.Transfer(t.Context(), switchover.Move{Reason: "asked", Cause: cluster.ByOperator})
		if moved.To != "vm2" || err != nil {
			t.Errorf("moved to %q, %v", moved.To, err)
		}
		want(t, h.since(), "prepare vm2, intend: asked operator, hook BACKUP, hook done, reset, unbind, hand over to vm2")
		if _, err := h.agent.Transfer(t.Context(), switchover.Move{Reason: "asked", Cause: cluster.ByOperator}); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("a transfer from a host that does not lead: %v", err)
		}
	})
}

// Also at the end of the daemon.
func TestTheNewHolderHearsOfOpenConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startWith(t.Context(), Policy{Bequeath: true})
		h.set(func() {
			h.other, h.open = &cluster.Member{Name: "vm2", Healthy: true, Addresses: []string{"192.0.2.10/32"}}, 3
		})
		h.elect(3, true)
		h.since()
		h.agent.Report(StopAsked{})
		<-h.ended
		h.set(func() { h.did = h.did[len(h.did)-4:] })
		want(t, h.since(), "unbind, hand over to vm2, tell vm2 of 3 connections, reset")
	})
}

func TestAnAddressThatWasTakenAwayIsPutBack(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.elect(3, true)
		h.since()
		h.set(func() { h.bound = false })
		h.drift <- struct{}{}
		want(t, h.since(), "bind")
	})
}

func TestAChangeDuringASlowLookIsLookedAtNext(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.set(func() { h.lookTime = 1500 * time.Millisecond })
		h.drift <- struct{}{}
		time.Sleep(100 * time.Millisecond)
		h.set(func() { h.hindered = errors.New("the interface is down") })
		h.drift <- struct{}{}
		time.Sleep(3 * time.Second)
		if h.agent.State().Addresses.Obstacle == "" {
			t.Error("it does not know that the interface is down")
		}
	})
}

// After a process was stopped, the waiting events are older than the end of the lease.
func TestTheLeaseIsLookedAtBeforeAnythingElseThatHappened(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.elect(3, true)
		h.since()
		h.set(func() { h.lease.Held, h.leading = false, false }) // and no event has reported that yet
		h.agent.Report(HealthChanged{Healthy: true, Checks: checks("disk")})
		synctest.Wait()
		if h.isBound() {
			t.Error("it has acted as if it had the lease still")
		}
	})
}

// With a fence hook the lease alone is no reason for an address to be on this host.
func TestAnAddressThatSomebodyAddedIsTakenOffUntilTheFenceHookIsDone(t *testing.T) {
	inBubbleWith(t, Policy{Fence: true}, func(t *testing.T, h *host) {
		h.set(func() { h.claim.Unfenced, h.hookTime = []cluster.Member{{ID: "1", Name: "vm1"}}, time.Minute })
		h.elect(3, true)
		want(t, h.since(), "hook fence vm1")
		h.set(func() { h.bound = true })
		h.drift <- struct{}{}
		want(t, h.since(), "unbind")
		time.Sleep(time.Minute)
	})
}

func TestAnAddressThatSomebodyAddedIsTakenOff(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.set(func() { h.bound = true })
		h.drift <- struct{}{}
		want(t, h.since(), "unbind")
	})
}

func TestABrokenGateTakesTheAddressOffAndIsArmedAgain(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.elect(3, true)
		h.since()
		h.set(func() { h.broken = errors.New("removed") })
		h.drift <- struct{}{}
		want(t, h.since(), "unbind, hook FAULT, hook done")
		h.set(func() {
			if h.condition.Fitness != lease.Unable {
				t.Errorf("it still stands: %v", h.condition)
			}
		})
		time.Sleep(time.Second)
		if did := h.since(); !strings.HasPrefix(did, "arm, bind, hook MASTER") {
			t.Errorf("did %s", did)
		}
	})
}

func TestStoppingHandsOverFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t.Context())
		h.set(func() { h.other = &cluster.Member{Name: "vm2", Healthy: true} })
		h.elect(3, true)
		h.since()
		h.agent.Report(StopAsked{})
		<-h.ended
		want(t, h.since(), "prepare vm2, intend: the holder was stopped operator, hook STOP, hook done, reset, unbind, hand over to vm2")
		if _, err := h.agent.Transfer(t.Context(), switchover.Move{}); !errors.Is(err, errStopping) {
			t.Errorf("a transfer after the end: %v", err)
		}
	})
}

func TestAHookThatHangsDoesNotKeepTheAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		h := start(ctx)
		h.set(func() { h.hookTime = time.Hour })
		h.elect(3, true)
		h.since()
		h.elect(3, false)
		if did := h.since(); did != "unbind" {
			t.Errorf("did %s", did)
		}
		cancel()
		<-h.ended
		synctest.Wait()
	})
}

func TestTheEndWaitsForAHookThatWasKilledUnlessItHangs(t *testing.T) {
	for _, c := range []struct {
		dies, took time.Duration
		did        string
	}{
		{0, 0, "hook STOP, hook done"},
		{time.Second, time.Second, "hook STOP, hook done"},
		{time.Hour, shutdownTimeout, "hook STOP"},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := start(t.Context())
			h.set(func() { h.hookTime, h.hookDies = time.Hour, c.dies })
			h.since()
			h.agent.Report(StopAsked{})
			h.agent.Report(StopAsked{Hasty: true})
			synctest.Wait()
			began := time.Now()
			h.agent.Report(StopAsked{Hasty: true})
			<-h.ended
			took := time.Since(began)
			h.set(func() { want(t, strings.Join(h.did, ", "), c.did) })
			if took != c.took {
				t.Errorf("it ended after %s, want %s", took, c.took)
			}
			time.Sleep(c.dies) // the bubble ends when everything in the bubble has ended
		})
	}
}

func TestNobodyWaitsForTheDrainTimeOfAnAgentThatHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		h := startWith(ctx, Policy{DrainTime: time.Hour})
		h.set(func() { h.other = &cluster.Member{Name: "vm2", Healthy: true} })
		h.elect(3, true)
		h.agent.Report(StopAsked{})
		h.since()
		cancel()
		began := time.Now()
		<-h.ended
		if took := time.Since(began); took > 0 {
			t.Errorf("it ended after %s", took)
		}
	})
}

func TestTheAgentSaysThatItLivesWhileAHookHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		h := start(ctx)
		h.set(func() { h.hookTime = time.Hour })
		h.elect(3, true)
		time.Sleep(10 * time.Second)
		cancel()
		<-h.ended
		did := h.since()
		h.set(func() {
			if h.alive < 9 || !strings.Contains(did, "hook MASTER") {
				t.Errorf("it said so %d times in 10 s; it did %s", h.alive, did)
			}
		})
	})
}

func TestTheDrainTimeIsWaited(t *testing.T) {
	inBubbleWith(t, Policy{DrainTime: 10 * time.Second}, func(t *testing.T, h *host) {
		h.set(func() { h.other = &cluster.Member{Name: "vm2", Healthy: true} })
		h.elect(3, true)
		h.since()
		began := time.Now()
		done := make(chan error)
		go func() {
			_, err := h.agent.Transfer(t.Context(), switchover.Move{Reason: "asked"})
			done <- err
		}()
		want(t, h.since(), "prepare vm2, intend: asked")
		if h.agent.State().Answering() || !h.isBound() {
			t.Errorf("while it drains: answering %t, bound %t", h.agent.State().Answering(), h.isBound())
		}
		if err := <-done; err != nil || time.Since(began) < 10*time.Second {
			t.Errorf("moved after %s, %v", time.Since(began), err)
		}
	})
}

func TestARefusedPreparationRefusesTheTransfer(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		refusal := errors.New("vm2 is busy")
		h.set(func() { h.other, h.refusal = &cluster.Member{Name: "vm2", Healthy: true}, refusal })
		h.elect(3, true)
		h.since()
		if _, err := h.agent.Transfer(t.Context(), switchover.Move{}); !errors.Is(err, refusal) {
			t.Errorf("the transfer: %v", err)
		}
		want(t, h.since(), "prepare vm2")
		if !h.agent.State().Answering() {
			t.Error("it does not serve any more")
		}
	})
}

func TestAFrozenHolderRefusesATransferWithAHint(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.set(func() { h.frozen = &cluster.Freeze{By: "vm1"} })
		h.elect(3, true)
		h.since()
		_, err := h.agent.Transfer(t.Context(), switchover.Move{})
		if !strings.Contains(hint.Of(err), "vipd thaw") {
			t.Errorf("the transfer: %v", err)
		}
	})
}

func TestThePrepareHookRunsWhenAHolderAsks(t *testing.T) {
	inBubbleWith(t, Policy{Prepare: true}, func(t *testing.T, h *host) {
		if err := h.agent.Prepare(t.Context()); err != nil {
			t.Error(err)
		}
		want(t, h.since(), "hook PREPARE, hook done")
		h.elect(3, true)
		h.since()
		if err := h.agent.Prepare(t.Context()); !errors.Is(err, errAlreadyLeader) {
			t.Errorf("the holder itself is asked: %v", err)
		}
	})
}

func TestAFenceHookRunsBeforeTheAddressIsBound(t *testing.T) {
	inBubbleWith(t, Policy{Fence: true}, func(t *testing.T, h *host) {
		h.set(func() { h.claim.Unfenced = []cluster.Member{{ID: "1", Name: "vm1"}, {ID: "2", Name: "vm2"}} })
		h.elect(3, true)
		want(t, h.since(), "hook fence vm1, hook done, hook fence vm2, hook done, bind, hook MASTER, hook done")
		h.set(func() { want(t, strings.Join(h.fenced, ", "), "1, 2") })
	})
}

func TestFenceOutlastsTheLeaseUntilAnotherHostLeads(t *testing.T) {
	for superseded, recorded := range map[bool]string{false: "1", true: ""} {
		inBubbleWith(t, Policy{Fence: true}, func(t *testing.T, h *host) {
			h.set(func() { h.claim.Unfenced, h.hookTime = []cluster.Member{{ID: "1", Name: "vm1"}}, time.Minute })
			h.elect(3, true)
			want(t, h.since(), "hook fence vm1")
			h.elect(3, false)
			want(t, h.since(), "")
			h.set(func() { h.lease.Superseded, h.hookTime = superseded, 0 })
			time.Sleep(time.Minute)
			h.set(func() { want(t, strings.Join(h.fenced, ", "), recorded) })
		})
	}
}

func TestAHostThatIsPreferredPreempts(t *testing.T) {
	inBubbleWith(t, Policy{Preempt: true, PreemptDelay: 3 * time.Second}, func(t *testing.T, h *host) {
		h.set(func() { h.prefers, h.refusal = "priority", errors.New("frozen") })
		time.Sleep(3 * time.Second)
		want(t, h.since(), "")
		time.Sleep(time.Second)
		want(t, h.since(), "preempt: priority")
		h.set(func() { h.refusal = nil })
		time.Sleep(11 * time.Second)
		want(t, h.since(), "preempt: priority, bind, hook MASTER, hook done")
	})
}

func TestAPausedHostStandsForNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.agent.Report(PauseChanged{Paused: true})
		want(t, h.since(), "")
		h.set(func() {
			if h.condition.Fitness != lease.Unable || !h.condition.Paused {
				t.Errorf("it stands as %+v", h.condition)
			}
		})
	})
}

func TestAMoveEndsWithTheLease(t *testing.T) {
	inBubbleWith(t, Policy{DrainTime: time.Hour}, func(t *testing.T, h *host) {
		h.set(func() { h.other = &cluster.Member{Name: "vm2", Healthy: true} })
		h.elect(3, true)
		h.since()
		done := make(chan error)
		go func() {
			_, err := h.agent.Transfer(t.Context(), switchover.Move{})
			done <- err
		}()
		h.since()
		h.elect(3, false)
		if err := <-done; !errors.Is(err, errLeaseLost) {
			t.Errorf("the transfer: %v", err)
		}
		want(t, h.since(), "unbind, hook BACKUP, hook done")
	})
}

func TestASuccessorIsLookedAtAgainAfterItHasWarmedUp(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		if err := h.agent.prepareSuccessor(t.Context(), Prepare{Warm: true, Recheck: true}); err == nil {
			t.Error("it is lost, and was taken for prepared")
		}
		want(t, h.since(), "prepare ")
	})
}

func TestALeaseOfAnotherTermIsLookedAtBeforeAnythingIsBound(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.set(func() { h.lease = cluster.Lease{Held: true, Term: 9} })
		if e, ok := h.agent.perform(t.Context(), Bind{}).(LeaseChanged); !ok || e.Term != 9 {
			t.Errorf("it answered %+v", e)
		}
		if c := h.agent.claimTerm(t.Context(), Claim{Term: 8}); c.Err == "" {
			t.Error("a claim of another term counts")
		}
		h.set(func() { h.lease.Held = false })
		h.since()
	})
}

func TestKeptConnectionsGoToTheHostThatTakesOver(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.elect(3, true)
		h.since()
		h.set(func() { h.open = 2 })
		h.elect(3, false)
		want(t, h.since(), "unbind, hook BACKUP, hook done")
		h.set(func() { h.lease.Replaced = true })
		h.changed <- struct{}{}
		want(t, h.since(), "tell vm2 of 2 connections, reset")
	})
}

func TestKeptConnectionsAreRememberedUntilTheyResume(t *testing.T) {
	for resumes, told := range map[bool]string{false: "tell vm2 of 2 connections, reset", true: ""} {
		inBubble(t, func(t *testing.T, h *host) {
			h.elect(3, true)
			h.since()
			h.set(func() { h.open = 2 })
			h.elect(3, false)
			h.since()
			h.set(func() { h.open = 0 })
			if resumes {
				h.elect(4, true)
				h.since()
				h.elect(4, false)
				h.since()
			}
			h.set(func() { h.lease.Replaced = true })
			h.changed <- struct{}{}
			want(t, h.since(), told)
		})
	}
}

func TestKeptConnectionsGoToAllHostsWhenTheDaemonStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startWith(t.Context(), Policy{})
		h.elect(3, true)
		h.since()
		h.set(func() { h.open = 2 })
		h.elect(3, false)
		h.since()
		h.agent.Report(StopAsked{})
		<-h.ended
		if did := h.since(); !strings.HasSuffix(did, "tell vm3 of 2 connections") {
			t.Errorf("did %s", did)
		}
	})
}

// The hook may wait for the last client, which cannot finish without the VIPs.
func TestKeptConnectionsDoNotHoldUpTheHookThatASuccessorWaitsFor(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.elect(3, true)
		h.since()
		h.set(func() {
			h.open = 2
			h.hookTime = time.Second
			h.other = &cluster.Member{Name: "vm2", Healthy: true}
		})
		h.agent.Report(HealthChanged{Healthy: true, Excluded: "not the primary"})
		did := strings.Split(h.since(), ", ")
		// The hook and the switchover run side by side, so their steps come in any order.
		want(t, did[0], "unbind")
		slices.Sort(did)
		want(t, strings.Join(did, ", "), "hook BACKUP, intend: an exclusive check does not pass here: not the primary, reset, unbind")
		h.set(func() { h.open = 0 })
		time.Sleep(time.Second)
		want(t, h.since(), "hook done, hand over to vm2, tell vm2 of 2 connections, reset")
	})
}
