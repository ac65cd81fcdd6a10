package lease

import (
	"encoding/json"
	"time"

	"github.com/hashicorp/raft"
)

// This file makes a vote survive a crash in one piece. Raft elects at most one leader per term only if each member
// remembers for whom it has voted, and the lease relies on that. reservation.go has the one case in which a term or a
// vote is not written at once.

// Ballot wraps Raft's stable store so that a vote's term and candidate are
// written atomically (Rule "votes"). Raft writes the term first and the
// candidate second; after a crash between the two, the previous term's
// candidate would appear to have the new term's vote. Ballot therefore buffers
// the term until the candidate arrives.
//
// As with Raft's own stores, Raft's writes must not be concurrent. Each method
// blocks as long as the underlying store's does.
type Ballot struct {
	// StableStore gets all other keys unchanged, and the vote as one JSON value under [VoteKey].
	raft.StableStore
	// Guard learns of the writes of terms and votes, which a slow disk draws out. It may be nil.
	Guard *Guard
	// term is the term of the vote that Raft is writing. Losing it in a crash is harmless, since Raft sends the vote
	// only after it has written the candidate.
	term uint64

	// writing is held while a term or a vote is written, and before mu.
	writing Mutex

	// mu guards the fields below. It is never held during I/O.
	mu Mutex
	// current is the term that Raft is in, and stored the one on the disk, which is never lower. Both are 0 until Raft has
	// written its term, which it does when it starts.
	current uint64
	stored  uint64
	// reserved is the last term that needs no write, because stored is above it; 0 if there is none.
	reserved uint64
	// last is the last vote, or the zero value until one has been read or cast. A read of the disk may wait for a flush.
	last vote
	// isUnwritten says that the disk does not have that vote.
	isUnwritten bool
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
	if term != 0 && term == b.currentTerm() {
		return nil
	}
	defer b.Guard.noteTerm(time.Now())
	enter := func() { b.current = term }
	return b.keepOrWrite(term, enter, func() error {
		// The term is remembered only after the write, so that a failed write is not skipped when Raft repeats it.
		return b.writeTerm(term, func() {
			enter()
			b.reserved = 0
		})
	})
}

func (b *Ballot) currentTerm() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.current
}

// writeTerm stores a term, and then calls written under b.mu. The caller must hold b.writing.
func (b *Ballot) writeTerm(term uint64, written func()) error {
	if err := b.StableStore.SetUint64([]byte(currentTerm), term); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stored = term
	written()
	return nil
}

// Set writes a value. The candidate of a vote is written together with the term.
func (b *Ballot) Set(key, value []byte) error {
	if string(key) != voteCandidate {
		return b.StableStore.Set(key, value)
	}
	v := vote{Term: b.term, Candidate: value}
	keep := func() {
		b.last = v
		b.isUnwritten = true
	}
	err := b.keepOrWrite(v.Term, keep, func() error { return b.writeVote(v) })
	if err == nil {
		b.Guard.noteVote(v.Term)
	}
	return err
}

// writeVote stores the last vote. The caller must hold b.writing.
func (b *Ballot) writeVote(v vote) error {
	whole, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if err := b.StableStore.Set([]byte(VoteKey), whole); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last = v
	b.isUnwritten = false
	return nil
}

// GetUint64 reads a number. The term of a vote is that of the last whole vote, never the buffered one.
func (b *Ballot) GetUint64(key []byte) (uint64, error) {
	switch string(key) {
	case voteTerm:
		v, err := b.vote()
		return v.Term, err
	case currentTerm:
		if term := b.currentTerm(); term != 0 {
			return term, nil
		}
	}
	return b.StableStore.GetUint64(key)
}

// Get reads a value. The candidate of a vote comes from the same value as its term.
func (b *Ballot) Get(key []byte) ([]byte, error) {
	if string(key) != voteCandidate {
		return b.StableStore.Get(key)
	}
	v, err := b.vote()
	return v.Candidate, err
}

// vote returns the last vote.
func (b *Ballot) vote() (vote, error) {
	b.mu.Lock()
	v := b.last
	b.mu.Unlock()
	if v.Term != 0 {
		return v, nil
	}
	whole, err := b.StableStore.Get([]byte(VoteKey))
	if err != nil {
		return v, err // includes "not found", which Raft recognises by its text
	}
	if err := json.Unmarshal(whole, &v); err != nil {
		return vote{}, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.last.Term == 0 { // Raft may have voted during the read
		b.last = v
	}
	return b.last, nil
}
