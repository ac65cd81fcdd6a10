package lease

import "fmt"

// This file lets a member write for an election before it begins, so that no client waits for the disk (Rule
// "reservation", test/model/ballot.pml).
//
// To reserve a term is to store the term after it, without telling Raft. If the member crashed now, it would start
// above the reserved term, and so could never vote or follow a leader in that or an earlier one. Until then it may
// therefore enter those terms, and vote in them, in memory alone. To settle is to store the truth again.
//
// The disk has no key for this. To any other process, a reservation is just a later term.

// Reserve lets this member go through an election in term without a write. It blocks for one write even if that term
// is reserved already, so that a success shows that the disk works now.
func (b *Ballot) Reserve(term uint64) error {
	b.writing.Lock()
	defer b.writing.Unlock()
	if current := b.currentTerm(); current >= term {
		return fmt.Errorf("term %d cannot be reserved in term %d", term, current)
	}
	term = max(term, b.Reserved())
	_, _ = b.vote() // so that the election finds it in memory; Raft reads it again after an error
	return b.writeTerm(term+1, func() { b.reserved = term })
}

// Reserved returns the last term that needs no write, or 0 if there is none.
func (b *Ballot) Reserved() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.reserved
}

// keepOrWrite calls keep under b.mu if term is reserved, and otherwise calls write under b.writing.
func (b *Ballot) keepOrWrite(term uint64, keep func(), write func() error) error {
	if b.keep(term, keep) {
		return nil
	}
	b.writing.Lock()
	defer b.writing.Unlock()
	// The write that this one has waited for may have reserved the term.
	if b.keep(term, keep) {
		return nil
	}
	return write()
}

func (b *Ballot) keep(term uint64, keep func()) (isReserved bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.reserved == 0 || term > b.reserved {
		return false
	}
	keep()
	return true
}

// Settle ends the reservation and stores the true vote and term, unless a term after upTo is reserved. A member that
// starts with a reservation on its disk is ahead of its leader, which then needs another election. Settle blocks for at
// most two writes.
func (b *Ballot) Settle(upTo uint64) error {
	b.writing.Lock()
	defer b.writing.Unlock()
	b.mu.Lock()
	isDue := b.reserved <= upTo && b.stored > b.current
	// The reservation ends first, so that Raft's next term or vote waits for the writes below, and is written too.
	if isDue {
		b.reserved = 0
	}
	term := b.current
	v := b.last
	isUnwritten := b.isUnwritten
	b.mu.Unlock()
	if !isDue {
		return nil
	}
	// The vote precedes the term. After a crash between the two, the member could otherwise vote again in that term.
	if isUnwritten {
		if err := b.writeVote(v); err != nil {
			return err
		}
	}
	return b.writeTerm(term, func() {})
}

// Reservation is what a suspended [Ballot] has only in memory. Its JSON is stored.
type Reservation struct {
	Stored    uint64 `json:"stored"`    // the term on the disk
	Term      uint64 `json:"term"`      // the one that Raft is in
	VotedIn   uint64 `json:"voted_in"`  // the term of a vote that is not on the disk; 0 if there is none
	Candidate string `json:"candidate"` // of that vote
}

// Suspend returns the state, and keeps Raft from entering a term or voting until the process ends or calls abandon.
func (b *Ballot) Suspend() (r Reservation, abandon func()) {
	b.mu.Lock()
	r = Reservation{Stored: b.stored, Term: b.current}
	if b.isUnwritten {
		r.VotedIn = b.last.Term
		r.Candidate = string(b.last.Candidate)
	}
	return r, b.mu.Unlock
}

// Resume continues from the process that this one has replaced (Rule "restart"), so that Raft starts without a write.
// All writes of that process must have been flushed. Call it before Raft starts. It does nothing if the disk has
// another term than r says.
func (b *Ballot) Resume(r Reservation) {
	stored, err := b.StableStore.GetUint64([]byte(currentTerm))
	if err != nil || stored != r.Stored { // Raft reads the term again, and reports an error
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.current = r.Term
	b.stored = stored
	b.last = vote{Term: r.VotedIn, Candidate: []byte(r.Candidate)}
	b.isUnwritten = r.VotedIn != 0
	if stored > r.Term {
		b.reserved = stored - 1
	}
}
