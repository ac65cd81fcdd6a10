package pair

import "time"

// This file chooses the Raft term in which a takeover begins (Rule "lead", test/model/terms.pml).
//
// Hooks use the term as a fencing token, so a takeover should begin above the terms that the peer has reached alone.
// The silent peer cannot be asked for those. So a takeover skips to the time of day in seconds, which grows faster than
// elections use up terms. If the terms are ahead of the clock anyway, the hosts agree on a lead to add to it. A wrong
// clock can spoil the order of the tokens, but cannot give a vote to both hosts.

// missedTerms is more elections than a peer can have won alone in less than as many seconds.
const missedTerms = 16

// takeoverTerm returns the term in which a host takes over whose groups have reached a term.
func (l Ledger) takeoverTerm(by string, reached uint64, now time.Time) uint64 {
	margin := uint64(missedTerms)
	if l.isUnadopted(by) { // its last takeover has added the margin, and more would outrun the clock
		margin = 1
	}
	term := max(l.Takeover.Term, reached) + margin
	term = max(term, unixSeconds(now)+l.Lead)
	// The parity is set last, since the maximum with the clock could change it.
	if odd := term%2 == 1; odd != (by == l.Hosts[0]) { // hosts that take over at once get different terms
		term++
	}
	return term
}

// ElectionTerm returns the first term above a given one to which a host may skip for an election. Until the peer has
// adopted that host's takeover, the peer may have taken over too. Each then skips only to every second term, beginning with
// the one after its takeover, so that the two holders get different tokens. `vipd restart` skips nothing: the service
// stays only if the very next term continues the lease.
func (l Ledger) ElectionTerm(host string, above uint64) uint64 {
	term := above + 1
	if l.isUnadopted(host) && term%2 == l.Takeover.Term%2 {
		term++
	}
	return term
}

// isUnadopted reports whether the last takeover is a host's own, and its peer has not adopted it.
func (l Ledger) isUnadopted(host string) bool { return l.Takeover.By == host && l.Forks != nil }

// NeededLead returns the least [Ledger.Lead] with which the time of day decides the term of the next takeover, if the
// groups have reached a term. It is 0 for a clock that has evidently not been set.
func (l Ledger) NeededLead(reached uint64, now time.Time) uint64 {
	next := max(l.Takeover.Term, reached) + missedTerms
	clock := unixSeconds(now)
	if next > 2*clock {
		return 0
	}
	return max(next, clock) - clock
}

func unixSeconds(t time.Time) uint64 { return uint64(max(t.Unix(), 0)) }
