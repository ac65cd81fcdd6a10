package election

import (
	"errors"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/castingvote"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/restore"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/test/tier"
)

// formPair returns a pair whose first host holds.
func formPair(t *testing.T, mode pair.Mode) (w *network, a, b *host) {
	t.Helper()
	w, hosts := form(t, 2, defaultDetect, func(h *host) { h.cfg.Pair, h.cfg.Addresses = false, []string{"10.11.12.20/24"} })
	if err := hosts[0].node.Membership.AddWitness(t.Context(), mode.URL()); err != nil {
		t.Fatal(err)
	}
	awaitMeeting(t, hosts[0], hosts[1])
	awaitSameLog(t, hosts[0], hosts[1])
	return w, hosts[0], hosts[1]
}

// awaitSameLog waits until no host has a report to make, and the standby has the holder's last entry. A holder with one
// entry more, even a barrier, would end with [restore.ErrDiverged] after a takeover.
func awaitSameLog(t *testing.T, holder, standby *host) {
	t.Helper()
	isReported := func(h *host) bool {
		known, _ := h.node.group.Machine.State().Member(string(h.node.group.Self))
		return reflect.DeepEqual(known, h.node.Reporter.Reported())
	}
	await(t, "both hosts have the same log", func() bool {
		synctest.Wait()
		return isReported(holder) && isReported(standby) && holder.node.casting.Position() == standby.node.casting.Position()
	})
}

func awaitMeeting(t *testing.T, holder, standby *host) {
	t.Helper()
	await(t, "the holder has the vote, and the hosts agree", func() bool {
		own, theirs := holder.node.host.pairing, standby.node.host.pairing
		return holder.node.Lease().Held && !holder.node.Witness.Fails() && theirs.IsActive() && own.Ledger().Agrees(theirs.Ledger()) &&
			standby.node.group.Leader() == holder.node.group.Self && !standby.node.Restored()
	})
}

// stays fails the test unless a condition holds in each millisecond of ten detects.
func stays(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for began := time.Now(); time.Since(began) < 10*defaultDetect; time.Sleep(time.Millisecond) {
		if !condition() {
			t.Fatalf("after %s it is no longer true that %s", time.Since(began), what)
		}
	}
}

func (h *host) holds() bool { return h.gate.open(testNow()) }

func (h *host) takeOver() {
	h.t.Helper()
	await(h.t, "the peer is silent", func() bool { return h.node.Pair().Status().Silent > defaultDetect })
	if err := h.node.Pair().TakeOver(h.node.Pair().Status().Contact, "a test's ground"); err != nil {
		h.t.Fatal(err)
	}
	began := time.Now()
	await(h.t, "the host holds", h.holds)
	if took := time.Since(began); took > defaultDetect/5 {
		h.t.Errorf("the election after the takeover took %s", took)
	}
}

func (h *host) mustHalt() {
	h.t.Helper()
	if err := h.halt(); err != nil {
		h.t.Fatal(err)
	}
}

// shutDown stops a host as the daemon does.
func (h *host) shutDown() {
	h.t.Helper()
	h.stop()
	err := <-h.done
	h.node.Part(h.t.Context())
	if err := errors.Join(err, h.node.Close()); err != nil {
		h.t.Fatal(err)
	}
}

func (h *host) handOverTo(to *host) {
	h.t.Helper()
	if _, err := h.node.Mover.Move(h.t.Context(), switchover.Move{Target: to.cfg.Name}); err != nil {
		h.t.Fatal(err)
	}
}

func (h *host) freeze() {
	h.t.Helper()
	if err := h.node.Orders.CommitFreeze(h.t.Context(), &cluster.Freeze{By: h.cfg.Name}); err != nil {
		h.t.Fatal(err)
	}
}

func TestPairHolderKeepsItsLeaseWhenTheStandbyDies(t *testing.T) {
	t.Parallel()
	for _, mode := range pair.Modes() {
		bubble(t, func(t *testing.T) {
			_, a, b := formPair(t, mode)
			a.handOverTo(b)
			awaitMeeting(t, b, a)
			a.mustHalt()
			stays(t, "the holder holds in the mode "+string(mode), b.holds)
			b.freeze()
			b.mustHalt()
		})
	}
}

func TestPairStandbyHoldsOnlyAfterATakeover(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, a, b := formPair(t, pair.Confirm)
		a.freeze()
		a.mustHalt()
		stays(t, "the standby waits", func() bool { return !b.holds() })
		if s := b.node.Pair().Status(); len(s.Lacks) != 1 || s.Peer.Name != "vm1" || s.Mode != pair.Confirm {
			t.Errorf("the standby's status is %+v", s)
		}
		b.takeOver()
		await(t, "the history has the ground", func() bool { return b.node.Status().History.Last().Reason == "a test's ground" })
		if s := b.node.Status(); s.Frozen == nil || s.Term < uint64(time.Now().Add(-time.Minute).Unix()) {
			t.Errorf("after the takeover the freeze is %v and the term %d", s.Frozen, s.Term)
		}
		a.start()
		awaitMeeting(t, b, a) // it has nothing to discard, or Run would have ended
		haltAll(t, []*host{a, b})
	})
}

func TestPairStandbyFencesFirstWhateverItsID(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, a, b := formPair(t, pair.Fence)
		isFirst := func(h *host) func() bool { return func() bool { return h.node.Pair().Status().PeerIsWhole } }
		await(t, "the standby need not wait", isFirst(b)) // that takes one more exchange
		stays(t, "the standby need not wait", isFirst(b))
		a.handOverTo(b)
		awaitMeeting(t, b, a)
		time.Sleep(defaultDetect)
		stays(t, "the new standby need not wait", isFirst(a))
		haltAll(t, []*host{a, b})
	})
}

func TestPairHostUsesNoVoteAfterAStartUntilItMeetsItsPeer(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, a, b := formPair(t, pair.Confirm)
		a.mustHalt()
		w.isolate(a.cfg.Address.String(), true)
		b.takeOver()
		a.start()
		stays(t, "only the host that took over holds", func() bool { return !a.holds() && b.holds() })
		w.isolate(a.cfg.Address.String(), false)
		stays(t, "the meeting does not disturb the holder", func() bool { return !a.holds() && b.holds() })
		awaitMeeting(t, b, a)
		haltAll(t, []*host{a, b})
	})
}

func TestPairHostCallsASlowPeerOnceAtATime(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, a, b := formPair(t, pair.Available)
		slow, most := private[lease.Mutex](a.node.host.pairing, "writing"), int32(0)
		slow.Lock()
		b.node.Pair().Suspend()
		for range 100 {
			time.Sleep(defaultDetect / 10)
			most = max(most, private[atomic.Int32](b.node.host.pairing, "talking").Load())
		}
		slow.Unlock()
		if most != 1 {
			t.Errorf("%d calls waited for the peer at once", most)
		}
		awaitMeeting(t, a, b)
		haltAll(t, []*host{a, b})
	})
}

func TestPairHostResumesOnlyVotesThatItHasSuspended(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, a, b := formPair(t, pair.Confirm)
		w.isolate(a.cfg.Address.String(), true)
		time.Sleep(2 * defaultDetect)
		a.node.Pair().Suspend()
		stays(t, "nobody holds", func() bool { return !a.holds() && !b.holds() })
		a.node.Pair().Resume()
		await(t, "the host holds again", a.holds)

		a.mustHalt()
		b.takeOver()
		a.start()
		a.node.Pair().Suspend()
		a.node.Pair().Resume()
		stays(t, "only the host that took over holds", func() bool { return !a.holds() && b.holds() })
		haltAll(t, []*host{a, b})
	})
}

func TestPairTakeoverIsVoidAfterAContact(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, a, b := formPair(t, pair.Confirm)
		if err := b.node.Pair().TakeOver(b.node.Pair().Status().Contact, "none"); !errors.Is(err, castingvote.ErrPeerAnswers) {
			t.Errorf("a takeover beside a leader that is heard: %v", err)
		}
		a.mustHalt()
		time.Sleep(2 * defaultDetect)
		before := b.node.Pair().Status().Contact
		a.start()
		await(t, "the hosts meet", func() bool { return a.node.Pair().Status().Active })
		w.isolate(a.cfg.Address.String(), true)
		time.Sleep(2 * defaultDetect)
		if err := b.node.Pair().TakeOver(before, "outdated"); !errors.Is(err, castingvote.ErrPeerAnswers) {
			t.Errorf("a takeover on a ground from before the meeting: %v", err)
		}
		haltAll(t, []*host{a, b})
	})
}

func TestPairHolderLeavesItsVoteWhenItStopsWithoutASuccessor(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, a, b := formPair(t, pair.Confirm)
		b.node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unable, Reason: "paused"})
		time.Sleep(defaultDetect)
		a.shutDown()
		b.node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready})
		await(t, "the other host holds without a takeover", b.holds)
		b.mustHalt()
	})
}

func TestPairTellsTheHolderWhenItLastAnswered(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, a, b := formPair(t, pair.Available)
		answered := time.Now().Add(-time.Minute)
		b.node.Pair().Tell(pair.Sight{LastAnswer: answered})
		time.Sleep(10 * time.Second)
		if told := a.node.Pair().Status().LastAnswer; told.Sub(answered).Abs() > defaultDetect/10 {
			t.Errorf("the holder last answered at %s, and is told %s", answered, told)
		}
		if told := b.node.Pair().Status().LastAnswer; !told.IsZero() {
			t.Errorf("the standby is told %s", told)
		}
		a.mustHalt()
		b.mustHalt()
	})
}

func TestPairSplitHealsAndReportsWhatWasLost(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, a, b := formPair(t, pair.Available)
		w.isolate(a.cfg.Address.String(), true)
		a.node.Tenures.SetTenure(cluster.Tenure{Held: true, Term: a.node.Lease().Term})
		b.takeOver()
		b.node.Tenures.SetTenure(cluster.Tenure{Held: true, Term: b.node.Lease().Term})
		began := time.Now()
		a.freeze()
		a.node.Pair().Tell(pair.Sight{CutOff: true})
		stays(t, "both hold", func() bool { return a.holds() && b.holds() })
		met := time.Now().Add(2 * defaultDetect) // the first calls to arrive are old, as after a lost SYN
		w.mu.Lock()
		w.stallEnds = met
		w.mu.Unlock()
		w.isolate(a.cfg.Address.String(), false)
		await(t, "the old holder yields", func() bool { return !a.holds() })
		both := time.Since(began)
		if why := a.node.Reporter.WhyLost(); why != "the other host has taken over" {
			t.Errorf("the old holder has lost its lease because %q", why)
		}
		if took := time.Since(met); took > 2*defaultDetect {
			t.Errorf("two hosts held for %s after they could meet", took)
		}
		if err := errors.Join(<-a.done, a.node.Close()); !errors.Is(err, restore.ErrDiverged) {
			t.Fatalf("the old holder ended with %v", err)
		}
		a.start()
		stays(t, "the winner holds", b.holds)
		awaitMeeting(t, b, a)
		s := a.node.Status()
		c := s.History.Last()
		if s.Frozen != nil || c.Undone != "freeze" || (c.Overlap-both).Abs() > 10*time.Millisecond ||
			strings.Count(c.Reason, "vm1 also held") != 1 {
			t.Errorf("both held for %s; the freeze is %v, and the history has %+v", both, s.Frozen, c)
		}
		haltAll(t, []*host{a, b})
	})
}

func TestPairVoteStartsNoLeaseLongAfterAMeetingInTheModeAvailable(t *testing.T) {
	t.Parallel()
	for mode, resumes := range map[pair.Mode]bool{pair.Available: false, pair.Confirm: true} {
		bubble(t, func(t *testing.T) {
			_, a, b := formPair(t, mode)
			b.mustHalt()
			a.node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unable, Reason: "paused"})
			time.Sleep(4 * defaultDetect)
			a.node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready})
			time.Sleep(4 * defaultDetect)
			if s := a.node.Pair().Status(); a.holds() != resumes || (len(s.Lacks) > 0) == resumes {
				t.Errorf("in the mode %s the host holds: %t, and its status is %+v", mode, a.holds(), s)
			}
			if !resumes {
				a.takeOver()
			}
			a.mustHalt()
		})
	}
}

func TestPairRetriesAtIntervalsToGiveItsVoteFromAFullDisk(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, a, b := formPair(t, pair.Confirm)
		a.drive.slow(time.Millisecond)
		a.drive.ledgerFull.Store(true)
		a.handOverTo(b)
		time.Sleep(10 * defaultDetect)
		if n := a.drive.refused.Load(); n == 0 || n > 30 {
			t.Errorf("%d attempts in ten times detect", n)
		}
		a.drive.ledgerFull.Store(false)
		awaitMeeting(t, b, a)
		haltAll(t, []*host{a, b})
	})
}

func TestPairChangesItsModeAndGrowsWithoutAnOutage(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, a, b := formPair(t, pair.Confirm)
		c := newHost(t, w, 3, defaultDetect)
		c.start()
		done := make(chan error, 1)
		go func() {
			err := b.node.Membership.AddWitness(t.Context(), pair.Available.URL())
			if mode := b.node.Pair().Status().Mode; err == nil && mode != pair.Available {
				err = errors.New("the mode is " + string(mode))
			}
			_, joinErr := c.join(a)
			done <- errors.Join(err, joinErr)
		}()
		for len(done) == 0 {
			stays(t, "the holder holds", a.holds)
		}
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if s := a.node.Status(); len(s.Members) != 3 || len(a.node.group.View.Voters()) != 3 || a.node.Pair().Status().Mode != "" {
			t.Errorf("the members are %+v", s.Members)
		}
		if err := a.node.Membership.AddWitness(t.Context(), pair.Confirm.URL()); err == nil || !strings.Contains(err.Error(), "a pair is two hosts") {
			t.Errorf("three hosts become a pair: %v", err)
		}
		a.mustHalt()
		await(t, "another host holds", func() bool { return b.holds() || c.holds() })
		haltAll(t, []*host{b, c})
	})
}

func TestPairReplacesALostHost(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, a, b := formPair(t, pair.Confirm)
		a.mustHalt()
		b.takeOver()
		if _, _, err := b.node.host.roster.Removable("witness"); err == nil || err.Error() != "a pair has no witness" {
			t.Errorf("removing the casting vote as a member: %v", err)
		}
		if err := b.node.Membership.RemoveWitness(t.Context()); err == nil {
			t.Error("the pair has ended without one of its hosts")
		}
		fresh := newHost(t, w, 1, defaultDetect)
		fresh.start()
		if _, err := fresh.join(b); err != nil {
			t.Fatal(err)
		}
		awaitMeeting(t, b, fresh)
		b.handOverTo(fresh)
		awaitMeeting(t, fresh, b)
		b.mustHalt()
		stays(t, "the new host holds alone", fresh.holds)
		fresh.mustHalt()
	})
}

// A change of mode ends the pair first, and must not stop there.
func TestPairChangesItsModeAcrossASwitchover(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for after := time.Millisecond; after < 2*defaultDetect; after += defaultDetect / 2 {
		bubble(t, func(t *testing.T) {
			_, a, b := formPair(t, pair.Confirm)
			done := make(chan error, 1)
			go func() { done <- b.node.Membership.AddWitness(t.Context(), pair.Fence.URL()) }()
			time.Sleep(after)
			a.handOverTo(b)
			if err := <-done; err != nil || b.node.Pair().Status().Mode != pair.Fence {
				t.Errorf("with a switchover after %s: %v, and the mode is %q", after, err, b.node.Pair().Status().Mode)
			}
			haltAll(t, []*host{a, b})
		})
	}
}
