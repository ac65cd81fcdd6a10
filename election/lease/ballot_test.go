package lease

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
)

func TestAVoteIsWrittenWholeOrNotAtAll(t *testing.T) {
	disk := raft.NewInmemStore()
	b := &Ballot{StableStore: disk}
	if err := errors.Join(
		b.SetUint64([]byte(voteTerm), 7), b.Set([]byte(voteCandidate), []byte("10.0.0.1:7600")),
		b.SetUint64([]byte(voteTerm), 8), // and here the power fails
	); err != nil {
		t.Fatal(err)
	}
	b = &Ballot{StableStore: disk}
	term, err := b.GetUint64([]byte(voteTerm))
	candidate, err2 := b.Get([]byte(voteCandidate))
	if term != 7 || string(candidate) != "10.0.0.1:7600" || err != nil || err2 != nil {
		t.Errorf("after the crash the vote is for %s in term %d (%v, %v)", candidate, term, err, err2)
	}
}

func TestAFreshBallotSaysNotFoundInTheWordsThatRaftExpects(t *testing.T) {
	b := &Ballot{StableStore: raft.NewInmemStore()}
	_, err := b.GetUint64([]byte(voteTerm))
	_, err2 := b.Get([]byte(voteCandidate))
	for _, err := range []error{err, err2} {
		if err == nil || err.Error() != "not found" {
			t.Errorf("got %v", err)
		}
	}
}

// countedStore counts the numbers that are written.
type countedStore struct {
	raft.StableStore
	writes int
}

func (s *countedStore) SetUint64(key []byte, value uint64) error {
	s.writes++
	return s.StableStore.SetUint64(key, value)
}

func TestBallotWritesEachTermOnce(t *testing.T) {
	store := &countedStore{StableStore: raft.NewInmemStore()}
	b := &Ballot{StableStore: store}
	for _, term := range []uint64{7, 7, 8, 8} {
		if err := b.SetUint64([]byte(currentTerm), term); err != nil {
			t.Fatal(err)
		}
	}
	if term, err := b.GetUint64([]byte(currentTerm)); term != 8 || store.writes != 2 {
		t.Errorf("the term is %d after %d writes: %v", term, store.writes, err)
	}
}
