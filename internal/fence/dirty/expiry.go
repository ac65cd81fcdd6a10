package dirty

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/fence/watchdog"
)

// This file has the successor's part of the proof by watchdog (test/model/watchdog.pml); watchdog.go has the dirty host's.
//
// A record with a timeout promises that its host feeds the watchdog only while it has the group's lease. So if this
// host has had that lease for [watchdog.Wait] of the timeout, the other has stopped the service or has been reset. An
// expiry is the wait for that moment.

// expiry is the wait for the watchdog of a host. The wait holds for one version of that host's record, and one term.
type expiry struct {
	proof
	// due is when the proof becomes valid.
	due time.Time
}

// recordedInTenure reports whether a member has written its record with fencing, and has not held since. A member that
// has held since may have started without a record of that tenure.
func (s suspect) recordedInTenure(group string) bool {
	term, watched := s.record.Tenures[group]
	coversLastTenure := s.peer.Held != 0 && term >= s.peer.Held
	return s.peer.ID != "" && watched && (!s.unreleased || coversLastTenure)
}

// stoppedInTenure reports whether a holder has recorded its stop, and only its release is missing.
func (s suspect) stoppedInTenure(group string) bool {
	return s.unreleased && len(s.runs) == 0 && s.recordedInTenure(group)
}

// timeout returns the timeout of the watchdog that ends all runs of s without the lease of a group; 0 if there is none.
func (s suspect) timeout(group string) (longest time.Duration) {
	for _, r := range s.runs {
		if r.Watchdog == 0 || r.Group != group || !s.recordedInTenure(group) {
			return 0
		}
		longest = max(longest, r.Watchdog)
	}
	return longest
}

// watch begins or continues the wait for each suspect with a watchdog. The list must come from the leader's log. A holder
// that has recorded its stop and not its release is recorded as released.
func (g *Access) watch(ctx context.Context, list []*suspect, want Run) {
	// The lease is read before a wait begins, so that the whole wait lies within this host's lease.
	term := g.daemon.Lease()
	expiries := make(map[string]expiry)
	for _, s := range list {
		if s.stoppedInTenure(g.name) {
			_ = g.recordRelease(ctx, s.proof(nil, g.members.Scope().Term)) // otherwise the next holder reads the same
			s.unreleased = false
		} else if timeout := s.timeout(g.name); timeout > 0 && term != 0 {
			p := s.proof(func(r Run) bool { return r.blocks(want) }, term)
			p.exact = true
			p.presumed = true
			expiries[s.ID] = expiry{p, time.Now().Add(watchdog.Wait(timeout))}
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	// A wait goes on only in the same term and for the same report. Otherwise the host may have had the lease in
	// between, and fed its watchdog.
	for id, e := range expiries {
		if begun := g.expiries[id]; begun.term == e.term && begun.record.Report == e.record.Report {
			expiries[id] = begun
		}
	}
	g.expiries = expiries
}

// expire turns the waits that are over into proofs. No other host can have had the lease within one term.
func (g *Access) expire() {
	now := time.Now()
	// The lease is read after the time, which shows that it was still held when the wait was over.
	term := g.daemon.Lease()
	g.mu.Lock()
	defer g.mu.Unlock()
	for id, e := range g.expiries {
		if e.term == term && !now.Before(e.due) {
			g.proofs = append(g.proofs, &e.proof)
			delete(g.expiries, id)
			g.proved.Send()
			g.daemon.Expired(e.record.Name)
		}
	}
}

// awaitReset changes the finding for a host that only its watchdog can fence.
func (g *Access) awaitReset(h *Suspect) {
	g.mu.Lock()
	e, watched := g.expiries[h.ID]
	g.mu.Unlock()
	if watched && h.Finding != Serving && !g.daemon.CanFence() {
		h.Finding = Resetting
		h.Failure = ""
		h.Limit = time.Until(e.due)
	}
}
