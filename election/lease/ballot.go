package lease

import (
	"encoding/json"
	"time"

	"github.com/hashicorp/raft"
)

// This file makes a vote survive a crash in one piece. Raft elects at most one leader per term only if each member
// remembers for whom it has voted, and the lease relies on that.

// Ballot wraps Raft's stable store so that a vote's term and candidate are
// written atomically (Rule "votes"). Raft writes the term first and the
// candidate second; after a crash between the two, the previous term's
// candidate would appear to have the new term's vote. Ballot therefore buffers
// the term until the candidate arrives.
//
// As with Raft's own stores, writes must not be concurrent. Each method blocks
// as long as the underlying store's does.
type Ballot struct {
	// StableStore gets all other keys unchanged, and the vote as one JSON value under [VoteKey].
	raft.StableStore
	// Guard learns of the writes of terms and votes, which a slow disk draws out. It may be nil.
	Guard *Guard
	// current is the last current term that was written; 0 before the first.
	current uint64
	// term is the term of the vote that Raft is writing. Losing it in a crash is harmless, since Raft sends the vote
	// only after it has written the candidate.
	term uint64
}

// VoteKey is the key of the vote in the underlying store.
const VoteKey = "vipd/vote"

// The keys under which raft keeps its term and the two halves of a vote (keyCurrentTerm, keyLastVoteTerm and
// keyLastVoteCand in hashicorp/raft's raft.go).
const (
	currentTerm   = "CurrentTerm"
	voteTerm      = "LastVoteTerm"
	voteCandidate = "LastVoteCand"
)

// vote is a vote for the member at an address.
type vote struct {
	Term      uint64 `json:"term"`
	Candidate []byte `json:"candidate"`
}

// SetUint64 writes a number. The term of a vote is kept in memory until Set writes the candidate.
func (b *Ballot) SetUint64(key []byte, value uint64) error {
	switch string(key) {
	case voteTerm:
		b.term = value
		return nil
	case currentTerm:
		return b.setCurrent(value)
	}
	return b.StableStore.SetUint64(key, value)
}

// setCurrent writes the current term if it has changed. A candidate that hears its leader again writes the same term once
// more, and that heartbeat must not wait for the disk.
func (b *Ballot) setCurrent(term uint64) error {
	if term != 0 && term == b.current {
		return nil
	}
	defer b.Guard.noteTerm(time.Now())
	err := b.StableStore.SetUint64([]byte(currentTerm), term)
	// The term is remembered only after the write, so that a failed write is not skipped when Raft repeats it.
	if err == nil {
		b.current = term
	}
	return err
}

// Set writes a value. The candidate of a vote is written together with the term.
func (b *Ballot) Set(key, value []byte) error {
	if string(key) != voteCandidate {
		return b.StableStore.Set(key, value)
	}
	whole, err := json.Marshal(vote{Term: b.term, Candidate: value})
	if err != nil {
		return err
	}
	err = b.StableStore.Set([]byte(VoteKey), whole)
	if err == nil {
		b.Guard.noteVote(b.term)
	}
	return err
}

// GetUint64 reads a number. The term of a vote comes from the disk, never from the buffer.
func (b *Ballot) GetUint64(key []byte) (uint64, error) {
	if string(key) != voteTerm {
		return b.StableStore.GetUint64(key)
	}
	v, err := b.vote()
	return v.Term, err
}

// Get reads a value. The candidate of a vote comes from the same stored value as its term.
func (b *Ballot) Get(key []byte) ([]byte, error) {
	if string(key) != voteCandidate {
		return b.StableStore.Get(key)
	}
	v, err := b.vote()
	return v.Candidate, err
}

// vote reads the last vote.
func (b *Ballot) vote() (v vote, err error) {
	whole, err := b.StableStore.Get([]byte(VoteKey))
	if err != nil {
		return v, err // includes "not found", which Raft recognises by its text
	}
	err = json.Unmarshal(whole, &v)
	return v, err
}
