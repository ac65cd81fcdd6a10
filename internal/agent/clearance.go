package agent

import (
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file decides when this host may start the service. A host is dirty while the service may run on it.
//
// The agent first marks this host as dirty, and then issues a [Claim], which commits the mark and returns the other
// hosts that may be dirty. Each of those is either awaited, because it may still give proof of its stop, or due to be
// fenced. The claim is repeated until none is awaited, and the clearance is then granted. A claim counts only if the
// term, the mark and the policy have stayed the same since it was issued.

// The pause between two claims is a tenth of the wait so far, within these limits.
const (
	shortestPoll = 50 * time.Millisecond
	longestPoll  = time.Second
	// longWait is how long a start may wait before operators are told.
	longWait = time.Second
)

// Clearance is the rule for the service (test/model/service.pml): this host starts the service only after it has marked
// itself dirty, has read the other hosts' records after the mark, and has proof for each host that was dirty. This file
// decides which hosts to wait for; fence.go fences the others.
type Clearance struct {
	Marked  bool // this host reports itself as dirty, since it may start at any moment
	Current bool // the running claim is for the present term, mark and policy
	Granted bool // the last claim was made with the mark, and left no host to wait for
	Yields  bool // another group has a resource of this one, and this host claims without the mark

	// Awaited has the hosts that the last claim has found, and that get more time.
	Awaited []Awaited
	Began   time.Time // the first claim for this start, or for a dirty standby; zero if there is none
	Next    time.Time // of the next claim
	Long    bool      // the wait has lasted for [longWait]
	// Suspected says that the log has another host as dirty for a resource of the group.
	Suspected bool
}

// Awaited is a host whose proof this one waits for.
type Awaited struct {
	dirty.Suspect
	Since time.Time // when the wait for the host began
}

// Names returns the names of the awaited hosts.
func (c Clearance) Names() (names []string) {
	for _, h := range c.Awaited {
		names = append(names, h.Name)
	}
	return names
}

// failure returns the failed stop of the only awaited host, or says that another group has a resource there.
func (c Clearance) failure() string {
	for _, h := range c.Awaited {
		if h.Finding == dirty.Serving {
			return diag.InAnotherGroup
		} else if h.Failure != "" {
			return h.Failure
		}
	}
	return ""
}

// AwaitsWatchdogs reports whether this host waits for others, and for no longer than their watchdogs take.
func (c Clearance) AwaitsWatchdogs() bool {
	return len(c.Awaited) > 0 && !slices.ContainsFunc(c.Awaited, func(h Awaited) bool { return h.Finding != dirty.Resetting })
}

// outdate voids the clearance, and any claim that is running.
func (c *Clearance) outdate() {
	c.Current = false
	c.Granted = false
	c.Next = time.Time{}
}

// withdraw gives up the mark. From then on others may take this host for clean, so no earlier claim counts.
func (c *Clearance) withdraw() { *c = Clearance{Suspected: c.Suspected} }

// endTerm keeps only the mark. The proofs do not carry over, since another host may have held between two terms.
func (c *Clearance) endTerm() { *c = Clearance{Marked: c.Marked, Suspected: c.Suspected} }

// suspect records whether the log has another host as dirty.
func (c *Clearance) suspect(suspected bool) { c.Suspected = suspected }

// hurry makes the next claim due.
func (c *Clearance) hurry() { c.Next = time.Time{} }

// mayStart reports whether the service and its items may be started.
func (s State) mayStart() bool {
	return !s.Policy.Service || (s.Clearance.Granted && len(s.Fencing.Unfenced) == 0)
}

// blockedStart returns why the service of a holder cannot start until an operator acts, or "".
func (s State) blockedStart() string {
	switch c := s.Clearance; {
	case s.hasStarted():
	case s.isCutOff():
		return s.Fencing.ClaimErr
	case s.Fencing.Err != "" && len(s.Fencing.Unfenced) > 0:
		return "its services wait for a host that can't be fenced: " + s.FenceFailure()
	case c.failure() != "":
		return diag.Awaits(c.Names(), c.failure())
	}
	return ""
}

// wantsToServe reports whether this host has the lease, and is not giving it up.
func (s State) wantsToServe() bool {
	givesUp := s.Orders.Done || s.Move.Stage >= Hooking || (s.Orders.Stopping && s.Hook.Wanted != Master)
	return s.mayHold() && !givesUp
}

// updateClearance withdraws the mark of a host that will not start, and claims for one that will. With fencing, the
// holder goes on claiming while the log has another host as dirty.
func (d *decision) updateClearance() {
	c := &d.Clearance
	f := d.Fencing
	p := d.Policy
	starts := p.Service && d.Hook.Wanted == Master
	// The mark is withdrawn at once, even while a claim runs, since another host may be waiting for this one. The
	// result of that claim is then ignored.
	if !d.wantsToServe() || (!p.Fence && !starts) {
		c.withdraw()
		return
	}
	// A claim is needed before the VIPs are first bound in a term with fencing, and for as long as the service lacks
	// its clearance.
	open := !c.Granted || len(f.Unfenced) > 0 || (p.Fence && c.Suspected)
	unclaimed := f.Claimed != d.Lease.Term || d.isReleased()
	needed := (p.Fence && unclaimed) || (p.Service && open)
	if !needed {
		c.Began = time.Time{}
	}
	// Long is updated ahead of the return below, since the wait also grows between two claims.
	waiting := len(c.Awaited) > 0 || (!c.Granted && d.cleared())
	c.Long = waiting && !c.Began.IsZero() && d.now.Sub(c.Began) >= longWait
	busy := f.Claiming || f.Running || d.Release.Running || d.Restart.InProgress()
	leaving := d.Orders.Stopping || (!starts && (!d.mayBegin() || d.Move.Stage != Staying))
	awaitsTick := f.ClaimErr != "" && !p.Service && !d.retry
	early := awaitsTick || d.now.Before(c.Next)
	if !needed || busy || leaving || early {
		return
	}
	// A host that yields asks without the mark. Otherwise two groups that want the same item would wait for each other
	// for ever.
	c.Marked = !c.Yields
	c.Current = true
	if c.Began.IsZero() {
		c.Began = d.now
	}
	d.Fencing.claim()
	// The claim must commit the mark, so [decision.reportRun] puts the report of the mark ahead of this action.
	d.do(Claim{d.Lease.Term})
}

// noteClaimed divides the dirty hosts into those to wait for and those to fence.
func (d *decision) noteClaimed(e Claimed) {
	c := &d.Clearance
	current := c.Current && e.Term == d.Lease.Term
	// A stale result ends the claim too, since no new claim begins while one is running.
	d.Fencing.endClaim()
	c.Current = false
	if !current {
		return
	}
	pause := min(max(d.now.Sub(c.Began)/10, shortestPoll), longestPoll)
	d.Fencing.noteClaimError(e)
	if e.Err != "" {
		d.claimAgainIn(pause)
		return
	}
	// judge takes the start of each wait from the last claim's lists, so Awaited and Unfenced are replaced afterwards.
	due, awaited := d.judge(e.Dirty)
	marked := c.Marked
	c.Awaited = awaited
	c.Yields = false
	for _, h := range awaited {
		switch h.Finding {
		case dirty.Serving:
			c.Marked = false
			c.Yields = true
			pause += h.Limit
		case dirty.Resetting:
			pause = min(pause, max(h.Limit, shortestPoll))
		default:
		}
	}
	// A claim without the mark grants nothing, since the other hosts may have taken this one for clean meanwhile.
	c.Granted = marked && len(awaited) == 0
	d.surveyed = true
	d.planFencing(due, c.Granted)
	if len(due)+len(awaited) > 0 || (marked && c.Suspected) {
		d.claimAgainIn(pause)
	}
}

// claimAgainIn schedules the next claim. A group without a service only repeats a failed claim, at the next tick.
func (d *decision) claimAgainIn(pause time.Duration) {
	if d.Policy.Service {
		d.Clearance.Next = d.now.Add(pause)
		d.do(Wait{For: pause}) // the result only wakes the agent
	}
}

// judge returns the hosts to fence, and those to wait for.
func (d *decision) judge(found []dirty.Suspect) (due []dirty.Suspect, awaited []Awaited) {
	for _, h := range found {
		// A host's time runs from the first claim that found the host. A host that was already due with the same
		// finding gets no new time.
		since := d.now
		if i := slices.IndexFunc(d.Clearance.Awaited, func(a Awaited) bool { return a.ID == h.ID && a.Finding != dirty.Serving }); i >= 0 {
			since = d.Clearance.Awaited[i].Since
		} else if slices.ContainsFunc(d.Fencing.Unfenced, func(m cluster.Member) bool { return m.ID == h.ID }) && h.Finding == d.Fencing.Findings[h.ID] {
			since = time.Time{}
		}
		switch overdue := d.now.Sub(since) >= h.Limit; {
		case d.Policy.waitsFor(h, overdue):
			awaited = append(awaited, Awaited{h, since})
		case d.Policy.Fence && h.Finding != dirty.Unverified:
			due = append(due, h)
		}
	}
	return due, awaited
}

// waitsFor reports whether a host gets more time for its proof. A host that gets none is fenced, unless it is
// [dirty.Unverified]. Without fencing, a silent host counts as crashed, unless it has reported a failed stop.
func (p Policy) waitsFor(h dirty.Suspect, overdue bool) bool {
	switch h.Finding {
	case dirty.Serving, dirty.Resetting:
		return true
	case dirty.Stopping:
		return !overdue || !p.Fence
	case dirty.Mute, dirty.Unverified:
		return !overdue || (!p.Fence && h.Failure != "")
	case dirty.Returning:
		return p.Fence || h.Failure != ""
	default:
		return !p.Fence && h.Failure != ""
	}
}

func identityOf(m cluster.Member) dirty.Identity {
	return dirty.Identity{ID: m.ID, Name: m.Name, Address: m.Address}
}
