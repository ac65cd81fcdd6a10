package lease

import "errors"

// This file lets a leader force an election. Raft has no call for stepping down without a successor, and its heartbeats
// go on while its disk hangs. So the leader becomes silent: the guard refuses to send its RPCs for the rest of the
// term, and the other members treat it as failed after T, the failure detection timeout.
//
// Silence only ever withholds messages, which a network may do too. Silence speeds up a failover, and safety does not
// depend on it.

// silence records why a leader sends no RPCs. The protocol's mutex guards it.
type silence struct {
	// hanging says that a disk write hangs right now, which blocks Raft's main loop, and that others should lead instead.
	hanging bool
	// term is the highest term in which a hung write, a fault or [Protocol.StepAside] has stopped the RPCs. It never
	// falls, so a disk that recovers does not bring the leader back in the middle of the others' election.
	term uint64
	// since is when this member last abdicated, that is, gave up its lease for good, or last postponed its silence. It
	// goes on sending for 2 T, because its successor needs the last entries and the request to take over.
	since Instant
}

var errSilent = errors.New("this leader makes way for a new term")

// SetHanging sets whether a disk write is hanging. While a write hangs, this member rejects TimeoutNow. A leader also
// stops sending RPCs for the rest of its term, so its lease expires. So pass true on a leader only if other members can
// write.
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

// PostponeSilence gives the successor of this member, which has abdicated in term, another 2 T from now. A silence that has
// begun goes on, since the others may be electing.
func (p *Protocol) PostponeSilence(term uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.abdicated == term && !p.silent(term) {
		p.silence.since = p.now()
	}
}

// maySend must be called before sending an RPC as the leader of term. After an error, the RPC must not be sent.
func (p *Protocol) maySend(term uint64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	// A write may have begun to hang since the last acknowledgement, so the silence is decided again before each RPC.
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

// hasQuorumWithoutSelf reports whether the other members form a majority without this one. It only counts members that
// acknowledged a request in term within the last T. A pair's casting vote does not count, since this host answers for
// it.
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
