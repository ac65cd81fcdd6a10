package lease

import (
	"cmp"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
)

// memoryGate is a gate whose deadline a test can read.
type memoryGate struct{ until int64 }

func (g *memoryGate) SetDeadline(until int64) { g.until = until }

// bench is the protocol of member "b" in a cluster of a, b and c, under a clock that the test sets.
// T is 1000, so a promise is 950 and a lease is 750.
type bench struct {
	*Protocol
	t     *testing.T
	clock Instant
	gate  *memoryGate
	who   []raft.ServerID // the voters
	term  uint64          // term of raft; 0: the term in which the member leads
}

// Configuration returns the voters, so that a bench can stand for raft.
func (b *bench) Configuration() (c raft.Configuration) {
	for _, id := range b.who {
		c.Servers = append(c.Servers, raft.Server{ID: id})
	}
	return c
}

func (b *bench) Term() uint64 { return cmp.Or(b.term, b.held.term) }

const testDetect = 1000 * time.Nanosecond

// newBench returns a protocol whose quarantine is over, at instant 10 000.
func newBench(t *testing.T, voters ...raft.ServerID) *bench {
	if len(voters) == 0 {
		voters = []raft.ServerID{"a", "b", "c"}
	}
	b := &bench{t: t, clock: 10_000 - Instant(testDetect), gate: &memoryGate{until: 1 << 62}, who: voters}
	b.Protocol = NewProtocol("b", testDetect, func() Instant { return b.clock }, b, b.gate)
	b.SetFitness(Ready)
	b.clock = 10_000
	return b
}

func (b *bench) wantGate(until int64) {
	b.t.Helper()
	if b.gate.until != until {
		b.t.Errorf("the gate is open until %d, want %d", b.gate.until, until)
	}
}

func (b *bench) want(got, want error) {
	b.t.Helper()
	if !errors.Is(got, want) {
		b.t.Errorf("got %v, want %v", got, want)
	}
}

func TestSendTimeALeaseCountsFromWhenTheCallLeftNotFromWhenTheAnswerCame(t *testing.T) {
	b := newBench(t)
	b.clock = 10_600
	b.Acknowledged(7, "a", 10_100)
	b.wantGate(10_100 + 750)
}

func TestSendTimeAnAnswerThatComesAfterItsLeaseHasEndedOpensNothing(t *testing.T) {
	b := newBench(t)
	b.clock = 10_900
	b.Acknowledged(7, "a", 10_100)
	b.wantGate(0)
}

func TestSendTimeTheLeaseRestsOnTheOldestCallOfTheNewestMajority(t *testing.T) {
	for _, c := range []struct {
		name   string
		voters []raft.ServerID
		acked  map[raft.ServerID]Instant
		want   int64
	}{
		{"alone", []raft.ServerID{"b"}, map[raft.ServerID]Instant{"b": 10_000}, 10_400 + 750},
		{"both of two", []raft.ServerID{"a", "b"}, map[raft.ServerID]Instant{"a": 10_050}, 10_050 + 750},
		{"the later of the other two", []raft.ServerID{"a", "b", "c"}, map[raft.ServerID]Instant{"a": 10_050, "c": 10_070}, 10_070 + 750},
		{"two others of three", []raft.ServerID{"a", "b", "c", "d"}, map[raft.ServerID]Instant{"a": 10_050, "c": 10_070, "d": 10_090}, 10_070 + 750},
		{"two others of four", []raft.ServerID{"a", "b", "c", "d", "e"}, map[raft.ServerID]Instant{"a": 10_050, "c": 10_070, "d": 10_090}, 10_070 + 750},
		{"no majority", []raft.ServerID{"a", "b", "c", "d", "e"}, map[raft.ServerID]Instant{"a": 10_050}, 0},
		{"an outsider does not count", []raft.ServerID{"a", "b", "c"}, map[raft.ServerID]Instant{"x": 10_050}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBench(t, c.voters...)
			b.clock = 10_400
			for peer, sent := range c.acked {
				b.Acknowledged(7, peer, sent)
			}
			b.wantGate(c.want)
		})
	}
}

func TestSendTimeALateAnswerNeverShortensTheLease(t *testing.T) {
	b := newBench(t)
	b.clock = 10_300
	b.Acknowledged(7, "a", 10_200)
	b.Acknowledged(7, "a", 10_100)
	b.Acknowledged(7, "c", 10_100)
	b.wantGate(10_200 + 750)
}

func TestSendTimeANewVoterDoesNotShortenTheLease(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "c", 10_000)
	b.clock = 10_300
	b.Acknowledged(7, "a", 10_200)
	b.who = []raft.ServerID{"a", "b", "c", "d"}
	b.Acknowledged(7, "c", 10_100)
	b.wantGate(10_200 + 750)
}

func TestSendTimeALeaseIsOverWhenItHasRunOutOrWasGivenUp(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	for clock, want := range map[Instant]Instant{10_749: 10_750, 10_750: 0, 10_751: 0} {
		b.clock = clock
		if _, until := b.Current(); until != want {
			t.Errorf("at %d the lease ends at %d, want %d", clock, until, want)
		}
	}
	b.clock = 10_100
	<-b.changed
	b.Abdicate(7)
	if _, until := b.Current(); until != 0 || len(b.changed) == 0 {
		t.Errorf("a lease that was given up ends at %d; told: %v", until, len(b.changed) > 0)
	}
}

func TestSendTimeAnswersOfAnEarlierTermDoNotCount(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(8, "c", 0)
	b.Acknowledged(7, "a", 10_000)
	b.wantGate(0)
	b.Acknowledged(8, "a", 10_000)
	b.wantGate(10_750)
}

func TestConfigurationALeaderThatIsNoVoterAnyMoreClosesItsGate(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.wantGate(10_750)
	b.who = []raft.ServerID{"a", "c"}
	b.Acknowledged(7, "a", 10_010)
	b.wantGate(0)
}

func TestPromiseAnAcknowledgementBindsForG(t *testing.T) {
	b := newBench(t)
	b.want(b.promise(7, "a"), nil)
	b.clock = 10_000 + 949
	b.want(b.mayVote(8, "c", false), errPromised)
	b.want(b.vote(8, "c", false), errPromised)
	b.want(b.recordCandidacy(8, false), errPromised)
	b.want(b.mayVote(8, "b", false), errPromised)
	b.want(b.mayVote(8, "a", false), nil)
	b.clock = 10_000 + 950
	b.want(b.mayVote(8, "c", false), nil)
	b.want(b.recordCandidacy(8, false), nil)
}

func TestPromiseTheSameLeaderIsFollowedOnAndOn(t *testing.T) {
	b := newBench(t)
	b.want(b.vote(7, "a", false), nil)
	b.want(b.promise(7, "a"), nil)
	b.clock = 10_100
	b.want(b.promise(7, "a"), nil)
	if at, to := b.LastHeard(); at != 10_100 || to != "a" {
		t.Errorf("last heard %s at %d", to, at)
	}
}

func TestPromiseOnlyGrows(t *testing.T) {
	b := newBench(t)
	b.clock = 11_000
	b.want(b.promise(7, "a"), nil)
	b.clock = 10_500 // a clock does not go back, but the rule must hold even then
	b.want(b.promise(8, "c"), nil)
	if b.promised.until != 11_950 {
		t.Errorf("the promise ends at %d, want 11950", b.promised.until)
	}
}

func TestPromiseAHolderIsBoundByItsOwnLease(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.clock = 10_749
	b.want(b.mayVote(8, "c", false), errPromised)
	b.want(b.mayVote(8, "c", true), errPromised)
	b.clock = 10_750
	b.want(b.mayVote(8, "c", false), nil)
}

// The leader of a later term closes the gate of this member. That ends the promise of this member
// to itself, and no other promise.
func TestPromiseAHolderIsBoundByItsFirstAcknowledgementOfALaterLeader(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.clock = 11_000
	b.want(b.promise(8, "a"), nil)
	b.clock = 11_949
	b.want(b.mayVote(9, "c", false), errPromised)
}

func TestPromiseToAnotherKeepsAMemberFromHolding(t *testing.T) {
	b := newBench(t)
	b.want(b.promise(7, "a"), nil)
	b.clock = 10_100
	b.Acknowledged(8, "c", 10_050)
	b.wantGate(0)
}

func TestVotesALateAnswerDoesNotExtendTheLeaseOfOneWhoHasVoted(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.clock = 10_800
	b.want(b.vote(8, "c", false), nil)
	b.Acknowledged(7, "a", 10_700)
	b.wantGate(10_750) // in the past, and not extended
}

func TestVotesAVoteDoesNotLeaveIfAPromiseWasMadeMeanwhile(t *testing.T) {
	b := newBench(t)
	b.want(b.mayVote(8, "c", false), nil)
	b.Acknowledged(7, "a", 10_000) // the lease is extended while raft writes its vote
	b.want(b.vote(8, "c", false), errPromised)
	if b.voted != 0 {
		t.Errorf("a vote that did not leave counts, in term %d", b.voted)
	}
}

func TestSerialAnAcknowledgementDoesNotLeaveAfterALaterVoteOrCandidacy(t *testing.T) {
	b := newBench(t)
	b.want(b.vote(8, "c", false), nil)
	b.want(b.promise(7, "a"), errVoted)
	b = newBench(t)
	b.want(b.recordCandidacy(8, false), nil)
	b.want(b.promise(7, "a"), errVoted)
}

func TestSerialAHolderFollowsOnlyTheLeaderOfALaterTerm(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.want(b.mayFollow(6, "c"), errPromised)
	if b.mayFollow(7, "c") == nil {
		t.Error("the holder follows another leader of its own term")
	}
	b.want(b.mayFollow(8, "c"), nil)
}

func TestSerialTheSecondLeaderOfATermIsRefused(t *testing.T) {
	b := newBench(t)
	b.want(b.promise(7, "a"), nil)
	b.clock += 5_000
	if b.mayFollow(7, "c") == nil || b.promise(7, "c") == nil {
		t.Error("two leaders of one term were both acknowledged")
	}
	b.want(b.promise(6, "c"), errPromised)
	b.want(b.promise(8, "c"), nil)
}

func TestQuarantineAFreshStartNeitherVotesNorStandsNorHoldsButFollows(t *testing.T) {
	b := newBench(t)
	gate := &memoryGate{until: 1 << 62}
	own := newBench(t, "b")
	own.term = 7
	r := NewProtocol("b", testDetect, func() Instant { return b.clock }, own, gate)
	r.SetFitness(Ready)
	if gate.until != 0 {
		t.Error("the gate was not closed at the start")
	}
	b.clock += 999
	b.want(r.mayVote(8, "c", false), ErrQuarantine)
	b.want(r.mayVote(8, "c", true), ErrQuarantine)
	b.want(r.recordCandidacy(8, false), ErrQuarantine)
	r.Acknowledged(7, "b", b.clock)
	if gate.until != 0 {
		t.Error("the gate was opened in quarantine")
	}
	b.want(r.promise(7, "a"), nil)
	b.want(r.acceptTimeoutNow(7, "a"), ErrQuarantine)
	b.clock += 1_000
	b.want(r.mayVote(8, "c", false), nil)
	if len(r.faults) > 0 {
		t.Error(<-r.faults)
	}
}

func TestAbdicationIsForTheWholeTerm(t *testing.T) {
	b := newBench(t)
	if b.HasAbdicated(0) {
		t.Error("abdicated before the first term")
	}
	b.Acknowledged(7, "a", 10_000)
	b.Abdicate(7)
	b.wantGate(0)
	b.clock = 10_100
	b.Acknowledged(7, "a", 10_090)
	b.Acknowledged(7, "c", 10_090)
	b.wantGate(0)
	b.want(b.mayVote(8, "c", true), nil) // the promise of this member to itself is void
	b.Acknowledged(9, "a", 10_090)
	b.wantGate(10_840)
}

func TestAbdicationWithoutASuccessorFallsSilentAfterTwoT(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.Abdicate(7)
	b.clock = 11_500
	b.Abdicate(7) // a second call does not postpone the silence
	b.clock = 12_000
	if b.IsSilent(7) {
		t.Error("silent before 2 T")
	}
	b.clock = 12_001
	if !b.IsSilent(7) || b.IsSilent(8) {
		t.Error("not silent after 2 T in the term, or silent in a later one")
	}
}

func TestTakeOverIsObeyedOnlyFromTheCurrentLeaderInItsTerm(t *testing.T) {
	for _, c := range []struct {
		name   string
		term   uint64
		leader raft.ServerID
		before func(*bench)
		ok     bool
	}{
		{"from the current leader", 7, "a", func(*bench) {}, true},
		{"of an earlier term", 6, "a", func(*bench) {}, false},
		{"of a later term", 8, "a", func(*bench) {}, false},
		{"from somebody else", 7, "c", func(*bench) {}, false},
		{"after another leader was acknowledged", 7, "a", func(b *bench) { b.want(b.promise(8, "c"), nil) }, false},
		{"after a vote for it", 7, "a", func(b *bench) { b.want(b.vote(7, "a", false), nil) }, true},
		{"after a candidacy", 7, "a", func(b *bench) { b.clock += 1_000; b.want(b.recordCandidacy(8, false), nil) }, false},
		{"where the gate is not armed", 7, "a", func(b *bench) { b.SetFitness(Unable) }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBench(t)
			b.want(b.promise(7, "a"), nil)
			c.before(b)
			if err := b.acceptTimeoutNow(c.term, c.leader); (err == nil) != c.ok {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestTakeOverLetsTheObeyerStandAtOnceInTheNextTermOnly(t *testing.T) {
	b := newBench(t)
	b.want(b.promise(7, "a"), nil)
	if b.recordCandidacy(8, true) == nil {
		t.Error("stood as if told to take over without having been told")
	}
	b.want(b.acceptTimeoutNow(7, "a"), nil)
	if b.recordCandidacy(9, true) == nil {
		t.Error("claimed a transfer in a term after the next")
	}
	b.want(b.recordCandidacy(8, true), nil)
	b.clock = 10_010
	b.Acknowledged(8, "c", 10_005) // the promise to a does not delay the first lease
	b.wantGate(10_755)
}

func TestTakeOverAThirdMemberVotesForTheSuccessorInSpiteOfItsPromise(t *testing.T) {
	b := newBench(t)
	b.want(b.promise(7, "a"), nil)
	b.want(b.mayVote(7, "c", true), errPromised)
	b.want(b.mayVote(8, "c", true), nil)
	b.want(b.vote(8, "c", true), nil)
}

func TestFitnessAMemberThatIsNotAbleHoldsNothing(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.SetFitness(Unable)
	b.clock = 10_200
	b.Acknowledged(7, "a", 10_100)
	b.wantGate(10_750)
	b.want(b.mayVote(8, "c", false), errPromised)
	b.clock = 10_750
	b.want(b.mayVote(8, "c", false), nil)    // this member still votes
	b.want(b.recordCandidacy(8, false), nil) // and may lead, but not hold
	<-b.changed
	b.Acknowledged(8, "a", 10_740)
	b.wantGate(10_750)
	if len(b.changed) == 0 {
		t.Error("nobody is told that it leads")
	}
}

func TestFitnessAHolderThatIsMerelyUnhealthyGoesOnAndBeginsNothing(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.SetFitness(Unwell)
	b.clock = 10_200
	b.Acknowledged(7, "a", 10_100)
	b.wantGate(10_850)
	b.clock = 10_850
	b.Acknowledged(7, "a", 10_840)
	b.wantGate(10_850) // has run out, and does not begin again
	b.SetFitness(Ready)
	b.wantGate(10_840 + 750) // with the acknowledgements that came before
}

func TestFitnessAHolderWhoseDiskHangsMakesWay(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.Acknowledged(7, "c", 10_000)
	b.SetHanging(true)
	b.clock = 10_200
	b.Acknowledged(7, "a", 10_100)
	b.Acknowledged(7, "c", 10_100)
	b.wantGate(10_750)
}

func TestALaterLeaderClosesTheGate(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.want(b.promise(8, "c"), nil)
	b.wantGate(0)
}

func TestConfigurationOfALaterTermIsNotCounted(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.term = 8
	b.Acknowledged(7, "a", 10_050)
	b.wantGate(0)
}

// A lease may go on after it has run out. A reader that waits for the end of the lease must learn
// this, or the reader would not notice the next end.
func TestALeaseThatGoesOnAfterItHadRunOutIsSignalled(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	<-b.changed
	b.clock = 10_500
	b.Acknowledged(7, "a", 10_500)
	if len(b.changed) != 0 {
		t.Error("a lease that was merely extended is signalled")
	}
	b.clock = 11_500
	b.Acknowledged(7, "a", 11_400)
	if len(b.changed) != 1 {
		t.Error("the lease goes on, and nobody is told")
	}
}

func TestSilenceALeaderWhoseDiskHangsHoldsUntilItsLeaseEndsAndNoLongerInThatTerm(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.Acknowledged(7, "c", 10_000)
	b.SetHanging(true)
	b.Acknowledged(7, "a", 10_100)
	b.wantGate(10_000 + 750)
	if !b.IsSilent(7) {
		t.Error("it goes on speaking as the leader")
	}
	b.want(b.acceptTimeoutNow(7, "a"), errUnable)
	b.SetHanging(false)
	b.Acknowledged(7, "a", 10_200)
	b.wantGate(10_000 + 750)
	if !b.IsSilent(7) || b.IsSilent(8) {
		t.Error("the silence is not for that term and no other")
	}
	b.clock = 10_800
	b.Acknowledged(8, "a", 10_800)
	b.wantGate(10_800 + 750)
}

func TestSilenceALeaderThatTheOthersCannotDoWithoutGoesOnWhileItsDiskHangs(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.SetHanging(true) // and c is gone
	b.clock = 10_100
	b.Acknowledged(7, "a", 10_100)
	b.wantGate(10_100 + 750)
	if b.IsSilent(7) {
		t.Error("it is silent, though a alone can't elect")
	}
}

func TestSilenceASoleMemberMakesWayForNobody(t *testing.T) {
	b := newBench(t, "b")
	b.SetHanging(true)
	b.Acknowledged(7, "b", 10_000)
	b.wantGate(10_000 + 750)
	if b.IsSilent(7) {
		t.Error("it is silent")
	}
}

// No rule leads to such a deadline. If a change of the program does, the gate must stay closed.
func TestGateADeadlineThatNoRuleAllowsClosesItAndEndsTheDaemon(t *testing.T) {
	for want, until := range map[string]func(*bench) Instant{
		"for longer than a lease": func(b *bench) Instant { return b.clock + 751 },
		"in quarantine":           func(b *bench) Instant { b.quarantine = b.clock + 1; return b.clock + 750 },
		"after abdication":        func(b *bench) Instant { b.Abdicate(7); return b.clock + 750 },
	} {
		t.Run(want, func(t *testing.T) {
			b := newBench(t)
			b.times.Load().detect = time.Hour // so that Run does not call raft
			b.Acknowledged(7, "a", 10_000)
			b.wantGate(10_750)
			deadline := until(b)
			b.gate.until = 1
			for range 2 {
				b.open(deadline, b.clock)
			}
			b.wantGate(0)
			b.want(b.maySend(7), errSilent)
			if len(b.faults) == 0 {
				t.Fatal("no fault is noted, so Run would not end")
			}
			if err := b.Run(t.Context(), nil, zap.NewNop()); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v", err)
			}
			b.clock += 100_000
			b.Acknowledged(8, "a", b.clock)
			b.wantGate(0)
			b.want(b.mayVote(9, "c", false), ErrQuarantine)
		})
	}
}

func TestSilenceALeaderWhoseDiskHangsBeginsNoLeaseWhenItIsWellOtherwise(t *testing.T) {
	b := newBench(t)
	b.SetFitness(Unable)
	b.Acknowledged(7, "a", 10_000)
	b.Acknowledged(7, "c", 10_000)
	b.SetHanging(true)
	b.SetFitness(Ready)
	b.wantGate(0)
}

func TestSilenceALeaderWhoseDiskHangsMakesNoCallMore(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.Acknowledged(7, "c", 10_000)
	b.want(b.maySend(7), nil)
	b.SetHanging(true)
	b.want(b.maySend(7), errSilent)
}

func TestTheBeginningOfALeadAndTheLastAcknowledgementsAreReported(t *testing.T) {
	b := newBench(t)
	b.clock = 10_100
	b.Acknowledged(7, "a", 10_050)
	b.clock = 10_200
	b.Acknowledged(7, "a", 10_150)
	if led, a, c := b.LedSince(), b.LastAcked("a"), b.LastAcked("c"); led != 10_100 || a != 10_150 || c != 0 {
		t.Errorf("it leads since %d; a acknowledged what left at %d, c at %d", led, a, c)
	}
}

func TestRestoredMemberHasNoLease(t *testing.T) {
	b := newBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.SetRestored(false, "")
	b.wantGate(10_750)
	b.SetRestored(true, "")
	b.wantGate(0)
	b.Acknowledged(7, "a", 10_000)
	b.wantGate(0)
	b.want(b.checkMayTakeOver(), errUnable)
	b.SetRestored(false, "")
	b.Acknowledged(7, "a", 10_000)
	b.wantGate(10_750)
}

func TestRestoredMemberVotesOnlyForItsSponsor(t *testing.T) {
	b := newBench(t)
	b.SetRestored(true, "")
	b.want(b.vote(8, "a", false), errRestored)
	b.want(b.recordCandidacy(8, false), errRestored)
	b.SetRestored(true, "c")
	b.want(b.vote(8, "a", true), errRestored)
	b.want(b.vote(8, "c", false), nil)
	b.SetRestored(false, "c")
	b.want(b.vote(9, "a", false), nil)
}

func TestExtendedSinceOutlastsTheLease(t *testing.T) {
	b := newBench(t)
	b.clock = 10_100
	b.Acknowledged(7, "a", 10_000)
	b.clock = 20_000
	if at, after := b.ExtendedSince(10_100), b.ExtendedSince(10_101); !at || after {
		t.Errorf("since the acknowledgement: %t, since after it: %t", at, after)
	}
}
