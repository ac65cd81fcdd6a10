package lease

import "errors"

// silence tracks when a leader steps aside on its own by no longer sending
// RPCs. The other members then elect a new leader within T. This only speeds up
// failover; safety does not depend on it.
type silence struct {
	hanging bool    // a disk write hangs, which blocks Raft
	term    uint64  // highest term in which a hung write or a fault stopped the RPCs
	since   Instant // when this member last abdicated
}

var errSilent = errors.New("this leader makes way for a new term")

// SetHanging sets whether a disk write is hanging. While one is, this member
// rejects TimeoutNow. A leader also stops sending RPCs for the rest of its
// term, so its lease expires.
func (p *Protocol) SetHanging(hanging bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.silence.hanging = hanging
}

// StepAside closes the gate, and stops this leader's RPCs for the rest of term.
func (p *Protocol) StepAside(term uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.silence.term = max(p.silence.term, term)
	p.close(p.now())
}

// maySend must be called before sending an RPC as the leader of term. If it
// fails, the RPC must not be sent.
func (p *Protocol) maySend(term uint64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stepAsideIfHung(term)
	if p.silent(term) {
		return errSilent
	}
	return nil
}

// stepAsideIfHung stops this leader's RPCs for the rest of term if a write hangs.
// Raft would not notice, because it sends heartbeats from other goroutines. The
// leader carries on if the others cannot form a quorum without it.
func (p *Protocol) stepAsideIfHung(term uint64) {
	if p.silence.hanging && p.hasQuorumWithoutSelf(term) {
		p.silence.term = max(p.silence.term, term)
	}
}

// hasQuorumWithoutSelf reports whether the other members form a majority without this
// one. It only counts members that acknowledged a request in term within the
// last T.
func (p *Protocol) hasQuorumWithoutSelf(term uint64) bool {
	voters := p.voters(term)
	others := 0
	now := p.now()
	for _, id := range voters {
		sent, ok := p.held.acked[id]
		recent := ok && p.held.term == term && now.Sub(sent) < p.Detect()
		if recent && id != p.self && !isCasting(id) {
			others++
		}
	}
	return others > len(voters)/2
}

// IsSilent reports whether this member has stopped sending RPCs as the leader
// of term: its disk hung, an invariant was violated (see [Protocol.fault]), or
// it abdicated more than 2 T ago and nobody took over. The term's lease cannot
// be reacquired, so a new term must begin.
func (p *Protocol) IsSilent(term uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.silent(term)
}

func (p *Protocol) silent(term uint64) bool {
	return (p.abdicated >= term && p.now().Sub(p.silence.since) > 2*p.Detect()) || p.silence.term >= term
}
