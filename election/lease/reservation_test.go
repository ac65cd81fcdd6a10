package lease

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

var errPowerCut = errors.New("the power has failed")

// tornStore loses its power in one of its writes, which then has reached the disk or has not.
type tornStore struct {
	raft.StableStore
	writes int
	cutAt  int // the number of that write; 0 if there is none
	lands  bool
	before func() // runs at the start of each write; may be nil
}

func (s *tornStore) write(do func() error) error {
	s.writes++
	if s.before != nil {
		s.before()
	}
	switch {
	case s.cutAt == 0 || s.writes < s.cutAt:
		return do()
	case s.writes == s.cutAt && s.lands:
		return errors.Join(do(), errPowerCut)
	}
	return errPowerCut
}

func (s *tornStore) Set(key, value []byte) error {
	return s.write(func() error { return s.StableStore.Set(key, value) })
}

func (s *tornStore) SetUint64(key []byte, value uint64) error {
	return s.write(func() error { return s.StableStore.SetUint64(key, value) })
}

// castVote does what Raft does to vote.
func castVote(b *Ballot, term uint64, candidate string) error {
	if err := b.SetUint64([]byte(currentTerm), term); err != nil {
		return err
	}
	return errors.Join(b.SetUint64([]byte(voteTerm), term), b.Set([]byte(voteCandidate), []byte(candidate)))
}

// belief returns what Raft reads from b.
func belief(b *Ballot) string {
	term, _ := b.GetUint64([]byte(currentTerm))
	votedIn, _ := b.GetUint64([]byte(voteTerm))
	candidate, _ := b.Get([]byte(voteCandidate))
	return fmt.Sprintf("term %d, voted for %s in %d", term, candidate, votedIn)
}

// reservedBallot has voted for a in term 7, and has reserved term 8.
func reservedBallot(t *testing.T) (*Ballot, *tornStore) {
	t.Helper()
	disk := &tornStore{StableStore: raft.NewInmemStore()}
	b := &Ballot{StableStore: disk}
	if err := errors.Join(castVote(b, 7, "a"), b.Reserve(8)); err != nil {
		t.Fatal(err)
	}
	disk.writes = 0
	return b, disk
}

func wantBelief(t *testing.T, b *Ballot, want string) {
	t.Helper()
	if got := belief(b); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestElectionInAReservedTermNeedsNoWrite(t *testing.T) {
	b, disk := reservedBallot(t)
	if err := castVote(b, 8, "b"); err != nil || disk.writes != 0 {
		t.Errorf("%d writes: %v", disk.writes, err)
	}
	wantBelief(t, b, "term 8, voted for b in 8")
	wantBelief(t, &Ballot{StableStore: disk}, "term 9, voted for a in 7")
	if b.Reserve(8) == nil {
		t.Error("the present term is reserved")
	}
}

func TestRepeatedReservationWritesAgainAndNeverLess(t *testing.T) {
	b, disk := reservedBallot(t)
	if err := errors.Join(b.Reserve(10), b.Reserve(8)); err != nil || disk.writes != 2 || b.Reserved() != 10 {
		t.Errorf("term %d is reserved after %d writes: %v", b.Reserved(), disk.writes, err)
	}
	wantBelief(t, &Ballot{StableStore: disk}, "term 11, voted for a in 7")
}

func TestElectionAfterTheReservedTermIsWritten(t *testing.T) {
	b, disk := reservedBallot(t)
	if err := errors.Join(castVote(b, 8, "b"), castVote(b, 9, "c"), b.Settle(9)); err != nil || b.Reserved() != 0 || disk.writes != 2 {
		t.Errorf("term %d is reserved after %d writes: %v", b.Reserved(), disk.writes, err)
	}
	wantBelief(t, b, "term 9, voted for c in 9")
	wantBelief(t, &Ballot{StableStore: disk}, "term 9, voted for c in 9")
}

func TestPowerCutWhileSettlingAllowsNoSecondVote(t *testing.T) {
	tests := []struct {
		cutAt int
		lands bool
		want  string
	}{
		{1, false, "term 9, voted for a in 7"},
		{1, true, "term 9, voted for b in 8"},
		{2, false, "term 9, voted for b in 8"},
		{2, true, "term 8, voted for b in 8"},
		{0, false, "term 8, voted for b in 8"},
	}
	for _, c := range tests {
		b, disk := reservedBallot(t)
		disk.cutAt = c.cutAt
		disk.lands = c.lands
		if err := errors.Join(castVote(b, 8, "b"), b.Settle(8)); (err != nil) != (c.cutAt != 0) {
			t.Errorf("cut at write %d: %v", c.cutAt, err)
		}
		wantBelief(t, &Ballot{StableStore: disk}, c.want)
	}
}

func TestTornReservationReservesNothing(t *testing.T) {
	b, disk := reservedBallot(t)
	disk.cutAt = 1
	if b.Reserve(9) == nil || b.Reserved() != 8 || castVote(b, 9, "b") == nil {
		t.Errorf("term %d is reserved, although the disk may lack that", b.Reserved())
	}
}

func TestUnusedReservationSettlesInTheOldTerm(t *testing.T) {
	b, disk := reservedBallot(t)
	if err := b.Settle(7); err != nil || b.Reserved() != 8 || disk.writes != 0 {
		t.Errorf("the end of an earlier election has ended the reservation: %v", err)
	}
	if err := b.Settle(8); err != nil || disk.writes != 1 {
		t.Errorf("%d writes: %v", disk.writes, err)
	}
	wantBelief(t, &Ballot{StableStore: disk}, "term 7, voted for a in 7")
}

// duringWrite votes for b in term 8 while the first write of run is under way.
func duringWrite(t *testing.T, b *Ballot, disk *tornStore, run func() error) {
	t.Helper()
	voted := make(chan error, 1)
	disk.before = func() {
		disk.before = nil
		go func() { voted <- castVote(b, 8, "b") }()
		synctest.Wait()
	}
	if err := errors.Join(run(), <-voted); err != nil {
		t.Fatal(err)
	}
}

func TestVoteDuringSettlingIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, disk := reservedBallot(t)
		duringWrite(t, b, disk, func() error { return b.Settle(8) })
		wantBelief(t, &Ballot{StableStore: disk}, "term 8, voted for b in 8")
	})
}

func TestVoteDuringAReservationWaitsForThatWriteAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, disk := reservedBallot(t)
		if err := b.Settle(8); err != nil {
			t.Fatal(err)
		}
		duringWrite(t, b, disk, func() error { return b.Reserve(8) })
		wantBelief(t, &Ballot{StableStore: disk}, "term 9, voted for a in 7")
	})
}

func TestVoteInAReservedTermDoesNotWaitForTheNextReservation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, disk := reservedBallot(t)
		disk.before = func() {
			if err := castVote(b, 8, "b"); err != nil {
				t.Error(err)
			}
		}
		if err := b.Reserve(9); err != nil {
			t.Error(err)
		}
		wantBelief(t, b, "term 8, voted for b in 8")
	})
}

func TestRestartKeepsAReservation(t *testing.T) {
	old, disk := reservedBallot(t)
	if err := castVote(old, 8, "b"); err != nil {
		t.Fatal(err)
	}
	r, abandon := old.Suspend()
	abandon()
	b := &Ballot{StableStore: disk}
	b.Resume(r)
	wantBelief(t, b, "term 8, voted for b in 8")
	if err := b.SetUint64([]byte(currentTerm), 8); err != nil || disk.writes != 0 || b.Reserved() != 8 {
		t.Errorf("Raft's start has made %d writes, and term %d is reserved: %v", disk.writes, b.Reserved(), err)
	}
	if err := b.Settle(8); err != nil {
		t.Fatal(err)
	}

	// The record is now older than the disk.
	b = &Ballot{StableStore: disk}
	r.Term = 7
	b.Resume(r)
	wantBelief(t, b, "term 8, voted for b in 8")
}

func TestRestartWithoutAReservationGainsNone(t *testing.T) {
	old, disk := reservedBallot(t)
	if err := old.Settle(8); err != nil {
		t.Fatal(err)
	}
	r, _ := old.Suspend()
	b := &Ballot{StableStore: disk}
	b.Resume(r)
	if b.Reserved() != 0 {
		t.Errorf("term %d is reserved", b.Reserved())
	}
}

func TestSuspendedBallotKeepsRaftFromVoting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := reservedBallot(t)
		_, abandon := b.Suspend()
		voted := make(chan error, 1)
		go func() { voted <- castVote(b, 8, "b") }()
		synctest.Wait()
		if len(voted) > 0 {
			t.Error("the record lacks a vote")
		}
		abandon()
		if err := <-voted; err != nil {
			t.Error(err)
		}
	})
}

func TestBallotWritesAllThatIsNoReservedTermOrVote(t *testing.T) {
	disk := raft.NewInmemStore()
	b := &Ballot{StableStore: disk}
	if err := errors.Join(disk.SetUint64([]byte(currentTerm), 3), b.SetUint64([]byte(currentTerm), 0)); err != nil {
		t.Fatal(err)
	}
	if term, err := disk.GetUint64([]byte(currentTerm)); term != 0 {
		t.Errorf("the disk has term %d: %v", term, err)
	}
	if err := errors.Join(b.Reserve(1), b.Set([]byte("other"), []byte("value"))); err != nil {
		t.Fatal(err)
	}
	if value, err := disk.Get([]byte("other")); string(value) != "value" {
		t.Errorf("the disk has %q: %v", value, err)
	}
}

func TestSettledVoteIsNotWrittenAgain(t *testing.T) {
	b, disk := reservedBallot(t)
	if err := errors.Join(castVote(b, 8, "b"), b.Settle(8), b.Reserve(9), b.Settle(9)); err != nil || disk.writes != 4 {
		t.Errorf("%d writes: %v", disk.writes, err)
	}
}

func TestElectionInAReservedTermReadsNoVoteFromTheDisk(t *testing.T) {
	_, disk := reservedBallot(t)
	b := &Ballot{StableStore: disk}
	if err := errors.Join(b.SetUint64([]byte(currentTerm), 9), b.Reserve(10)); err != nil {
		t.Fatal(err)
	}
	disk.StableStore = raft.NewInmemStore()
	wantBelief(t, b, "term 9, voted for a in 7")
}

func TestGuardLearnsOfAVoteInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := reservedBallot(t)
		b.Guard = newGuarded(t, succeed).Guard
		if err := castVote(b, 8, "b"); err != nil || b.Guard.campaign.voting.state().votedIn != 8 {
			t.Errorf("a candidate would wait for its own vote: %v", err)
		}
	})
}
