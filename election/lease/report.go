package lease

import (
	"cmp"
	"maps"
	"time"

	"github.com/hashicorp/raft"
)

// report is protocol state that is kept only for diagnostics.
type report struct {
	heard       Instant       // when this member last acknowledged a leader
	resumed     Instant       // when it did so for the first time after a silence of T
	terms       []termContact // see [Protocol.HeardIn]; for each recent term with a leader, newest last
	led         Instant       // time of the first acknowledgement in this member's last term as leader
	firstOpened Instant       // when this process first set a deadline of its own for the gate
	lastQueried Instant       // when Current last returned a lease
	late        uint64        // last term whose lease was still running after a later term had begun
	loss        Loss

	renewals     uint64    // extensions of unexpired leases
	used         windowMax // elapsed part of the lease at each renewal or expiry
	timerLatency windowMax // timer latency of detectSilence
	roundTrip    map[raft.ServerID]time.Duration
}

// Figures holds the lease metrics.
type Figures struct {
	Renewals uint64        // lease renewals since startup
	Lowest   time.Duration // minimum remaining lease time in the last minute; negative without a lease
	Late     time.Duration // maximum timer latency of this process in the last minute

	// RoundTrips is the round-trip time of the last request that each peer
	// acknowledged. It is only meaningful on the leader.
	RoundTrips map[raft.ServerID]time.Duration
}

// Figures returns the current metrics.
func (p *Protocol) Figures() Figures {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.now()
	p.noteEnd(now)
	if p.held.until > now {
		p.noteUsed(now)
	}
	f := Figures{Renewals: p.report.renewals, Lowest: -1, Late: max(0, p.report.timerLatency.maximum(now)), RoundTrips: maps.Clone(p.report.roundTrip)}
	if used := p.report.used.maximum(now); used >= 0 {
		f.Lowest = p.Length() - used
	}
	return f
}

// noteUsed records how much of the last lease has elapsed.
func (p *Protocol) noteUsed(now Instant) {
	p.report.used.note(now, min(p.Length(), p.Length()-p.held.until.Sub(now)))
}

// noteRenewal records that the lease is about to be extended, or reacquired
// after expiry.
func (p *Protocol) noteRenewal(now Instant) {
	p.report.firstOpened = cmp.Or(p.report.firstOpened, now)
	if p.held.until != 0 {
		p.noteUsed(now)
	}
	if p.held.until > now {
		p.report.renewals++
	}
}

// noteRoundTrip records the round-trip time of a request that peer
// acknowledged.
func (p *Protocol) noteRoundTrip(peer raft.ServerID, took time.Duration) {
	if p.report.roundTrip == nil {
		p.report.roundTrip = make(map[raft.ServerID]time.Duration)
	}
	p.report.roundTrip[peer] = took
}

// noteWake records how late a timer fired.
func (p *Protocol) noteWake(late time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.report.timerLatency.note(p.now(), late)
}

// termContact is when this member last acknowledged the leader of a term.
type termContact struct {
	term uint64
	at   Instant
	// first is when the contact began, if that ended a longer silence than a failover's; else 0.
	first Instant
}

// heardTerms is the number of terms to remember. Between two holders there may
// be leaders that never hold.
const heardTerms = 10

// noteHeard records that this member acknowledges the leader of term.
func (p *Protocol) noteHeard(term uint64, now Instant) {
	r := &p.report
	if now.Sub(r.heard) > p.Detect() {
		r.resumed = now
	}
	if n := len(r.terms); n == 0 || r.terms[n-1].term != term {
		contact := termContact{term: term}
		// A leader hears no other, so the time in which this member had a lease is no silence.
		if last := max(r.heard, r.lastQueried); last == 0 || now.Sub(last) > 3*p.Detect() {
			contact.first = now
		}
		r.terms = append(r.terms[max(0, n+1-heardTerms):], contact)
		r.resumed = 0
	}
	r.heard = now
	if r.resumed == 0 || now.Sub(r.resumed) >= p.Detect()/2 {
		r.terms[len(r.terms)-1].at = now
	}
}

// HeardIn returns when this member last had a sign of life from the leader of term; zero if it has forgotten that, or
// never heard that leader. After a silence, a contact is such a sign only once it has lasted for T/2: the end of a
// partition delivers the heartbeats from its beginning, even if their sender has exited since.
func (p *Protocol) HeardIn(term uint64) Instant {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, h := range p.report.terms {
		if h.term == term {
			return h.at
		}
	}
	return 0
}

// AliveIn is [Protocol.HeardIn], but zero if all that this member has ever had from that leader is one burst after a long
// silence. That shows who has led the term, and not when.
func (p *Protocol) AliveIn(term uint64) Instant {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, h := range p.report.terms {
		isBurst := h.first != 0 && h.at.Sub(h.first) < p.Detect()/2
		hasEnded := p.now().Sub(h.at) > p.Detect()/2 || max(p.voted, p.promised.term) > term
		if h.term == term && !(isBurst && hasEnded) {
			return h.at
		}
	}
	return 0
}

// Loss describes how this member lost a lease involuntarily.
type Loss struct {
	Ended   Instant                   // when the lease ended; zero if it was given up or there was none
	Looked  Instant                   // last call of [Protocol.Current] before Ended
	Noticed Instant                   // when this process next ran after Ended
	Acked   map[raft.ServerID]Instant // send time of the last request that each peer acknowledged
	Silent  bool                      // the member had stopped sending heartbeats because a write hung
	Unable  bool                      // the member was ineligible to hold
	Late    bool                      // a later term began before Ended, so this host's clock had been paused
}

// noteEnd records the lease's expiry, once, if it has expired by now.
func (p *Protocol) noteEnd(now Instant) {
	if p.held.until == 0 || p.held.until > now || p.report.loss.Ended == p.held.until {
		return
	}
	p.report.used.note(now, p.Length())
	acked := maps.Clone(p.held.acked)
	for id := range acked {
		if IsStored(id) && p.Stored.degraded { // the witness's acknowledgements were generated locally
			acked[id] = min(cmp.Or(p.Stored.wrote, p.Stored.changed), p.held.until.Add(-p.Length()))
		}
	}
	p.report.loss = Loss{
		Ended: p.held.until, Looked: p.report.lastQueried, Noticed: now, Acked: acked,
		Silent: p.silence.term >= p.held.term, Unable: !p.mayHold, Late: p.report.late == p.held.term,
	}
}

// noteClose records that the lease was closed before it expired.
func (p *Protocol) noteClose(now Instant) {
	p.noteEnd(now)
	switch {
	case p.held.until <= now:
	case p.report.late == p.held.term:
		p.report.loss = Loss{Ended: now, Late: true}
	default:
		p.report.loss = Loss{}
	}
}

// noteLate records that a later term has begun. That is impossible during a
// lease unless this host's clock was paused.
func (p *Protocol) noteLate(now Instant) {
	if p.held.until > now {
		p.report.late = p.held.term
	}
}

// noteLaterTerm records that a peer answered a request in term with a later
// term.
func (p *Protocol) noteLaterTerm(term uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held.term == term {
		p.noteLate(p.now())
	}
}

// LastLoss returns how this member's last lease ended. The caller must not
// modify the map.
func (p *Protocol) LastLoss() Loss {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.noteEnd(p.now())
	return p.report.loss
}

// Changed returns a channel that is signalled when a lease is acquired, shortened
// or given up, and when this member becomes the leader of a term. It supports
// one reader. Expiry is not signalled, because the reader knows the deadline.
func (p *Protocol) Changed() <-chan struct{} { return p.changed }

func (p *Protocol) signal() {
	p.changed.Send()
}

// Length returns the lease duration, 0.75 T, measured from the send time of the
// acknowledged request.
func (p *Protocol) Length() time.Duration { return p.times.Load().lease }

// ShortestSilence returns for how long a leader must be silent at least before another one is elected.
func (p *Protocol) ShortestSilence() time.Duration { return promiseFor(p.Detect()) }

// Current returns the lease's term and deadline. The deadline is zero without a
// lease.
func (p *Protocol) Current() (term uint64, until Instant) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.now()
	p.noteEnd(now)
	if p.held.until <= now {
		return p.held.term, 0
	}
	p.report.lastQueried = now
	return p.held.term, p.held.until
}

// LastHeard returns when this member last acknowledged a leader, and the member that has its
// promise.
func (p *Protocol) LastHeard() (Instant, raft.ServerID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.report.heard, p.promised.to
}

// Superseded reports whether this member has acknowledged another leader in a
// term after that of its last lease.
func (p *Protocol) Superseded() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.promised.term > p.held.term
}

// Lost returns the last known leader and the time of the last contact with it.
// If that leader is this member, the time is its last contact with a majority.
func (p *Protocol) Lost() (Instant, raft.ServerID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.promised.to == p.self {
		return p.promised.until.Add(-p.Length()), p.self
	}
	return p.report.heard, p.promised.to
}

// LedSince returns the time of the first acknowledgement in this member's last
// term as leader, or zero if it never led.
func (p *Protocol) LedSince() Instant {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.report.led
}

// PauseSince returns for how long the gate stayed closed after an inherited deadline, until this process first acquired a
// lease. It is 0 if that came in time, or has not come yet.
func (p *Protocol) PauseSince(deadline Instant) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(0, p.report.firstOpened.Sub(deadline))
}

// LastAcked returns the send time of the last request that peer acknowledged in
// this member's last term as leader, or zero if there was none.
func (p *Protocol) LastAcked(peer raft.ServerID) Instant {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.held.acked[peer]
}

// MayObey returns nil if this member would currently accept TimeoutNow from its
// leader.
func (p *Protocol) MayObey() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.checkMayTakeOver()
}

// HasObeyed reports whether this member accepted TimeoutNow from the leader of
// term.
func (p *Protocol) HasObeyed(term uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return term != 0 && p.obeyed == term
}
