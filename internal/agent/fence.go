package agent

import (
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file decides which hosts this one has fenced, and whether the VIPs must wait for that. Each [Claim] returns the
// hosts on which the service may still run. Those that get no more time to prove their stop are fenced, one at a time,
// and each after a new claim. The daemon's fencer then chooses the moment and the member that calls the device.

// fenceRetryInterval is the retry interval of a failing fence hook.
const fenceRetryInterval = 5 * time.Second

// Fencing tracks the fences of the dirty hosts that get no more time. With fencing, the VIPs are bound only when
// Claimed is the present term. Unfenced must be empty too, unless Kept is set.
type Fencing struct {
	Claiming bool             `json:"Claiming"` // a [Claim] is in progress
	ClaimErr string           `json:"ClaimErr"` // why the last Claim failed
	Claimed  uint64           `json:"Claimed"`  // last term in which a Claim has left no host to wait for
	Unfenced []cluster.Member `json:"Unfenced"` // the hosts still to fence in this term
	Running  bool             `json:"Running"`  // Target is being fenced
	Err      string           `json:"Err"`      // why the last fence failed in this term; empty on success
	Again    time.Time        `json:"Again"`    // when to retry

	// Target is the host of the running or the last fence.
	Target   cluster.Member           `json:"-"`
	Findings map[string]dirty.Finding `json:"-"` // for Unfenced, by ID; never changed in place
	Kept     bool                     `json:"-"` // the VIPs have been cleared, so a later finding does not remove them
	CutOff   bool                     `json:"-"` // the last Claim has failed because the cluster's leader is out of reach
}

// endTerm forgets the findings and errors of the previous term.
func (f *Fencing) endTerm() {
	f.ClaimErr = ""
	f.CutOff = false
	f.Err = ""
	f.Unfenced = nil
	f.Kept = false
}

// extendTo extends the last claim to term, because no other host has held in
// between.
func (f *Fencing) extendTo(term uint64) { f.Claimed = term }

// begin enables fencing. The VIPs may stay bound in term.
func (f *Fencing) begin(term uint64) {
	f.Claimed = term
	f.Unfenced = nil
	f.Kept = false
}

func (f *Fencing) claim() { f.Claiming = true }

func (f *Fencing) endClaim() { f.Claiming = false }

func (f *Fencing) noteClaimError(e Claimed) {
	f.ClaimErr = e.Err
	f.CutOff = e.CutOff
}

// cleared reports whether the VIPs may be bound: there is proof for all dirty hosts. Without fencing, holding the lease is
// sufficient.
func (s State) cleared() bool {
	return !s.isReleased() && (!s.Policy.Fence || s.hasAllProofs())
}

// hasAllProofs reports whether the claim of this term has left no host to fence.
func (s State) hasAllProofs() bool {
	f := s.Fencing
	return f.Claimed == s.Lease.Term && (f.Kept || len(f.Unfenced) == 0)
}

// FenceFailure returns why the last fence has failed, with the way out; "" if it has not, or the lease has ended.
func (s State) FenceFailure() string {
	if s.Fencing.Err == "" || !s.Lease.Held {
		return ""
	}
	return diag.Unfenceable(s.Fencing.Target.Name, s.Fencing.Err)
}

// planFencing applies the result of a claim. granted says that no host but those that are due keeps this one from starting.
func (d *decision) planFencing(due []dirty.Suspect, granted bool) {
	f := &d.Fencing
	// A holder that already serves keeps its VIPs when a standby becomes dirty: it fences that host, and does not
	// interrupt its own service.
	f.Kept = d.cleared()
	if d.Policy.Fence {
		d.Release.revoke(d.Lease.Term)
		if granted {
			f.Claimed = d.Lease.Term
		} else if !f.Kept {
			f.Claimed = 0
		}
	}
	f.Unfenced = nil
	f.Findings = make(map[string]dirty.Finding)
	for _, h := range due {
		f.Unfenced = append(f.Unfenced, cluster.Member{ID: h.ID, Name: h.Name, Address: h.Address, StopFailure: h.Failure})
		f.Findings[h.ID] = h.Finding
	}
	if !slices.ContainsFunc(due, func(h dirty.Suspect) bool { return h.ID == f.Target.ID }) {
		f.Err = ""
	}
}

// mayFence reports whether a fence is due, and can begin.
func (d *decision) mayFence() bool {
	f := d.Fencing
	due := d.Policy.Fence && len(f.Unfenced) > 0 && (f.Err == "" || !d.now.Before(f.Again))
	staying := d.wantsToServe() && d.Move.Stage == Staying && !d.Orders.Stopping && !d.isReleased()
	allowed := d.mayBegin() || d.cleared()
	busy := f.Claiming || d.Release.Running || d.scriptRunning()
	return due && staying && allowed && !busy
}

// advanceFencing fences the next host. That host may have given proof since an earlier claim, so only a new claim
// counts.
func (d *decision) advanceFencing() {
	if f := &d.Fencing; d.mayFence() && (d.surveyed || !d.Policy.Service) {
		f.Running = true
		f.Target = f.Unfenced[0]
		reason := f.Target.Name + " was the holder and did not release the VIPs cleanly"
		if f.Target.StopFailure != "" {
			reason = "on " + f.Target.Name + ", " + f.Target.StopFailure
		}
		d.do(RunFence{Previous: f.Target, Term: d.Lease.Term, Reason: reason})
	}
}

// mayGoOnFencing reports whether a fence that has begun may run to its end. The end of the lease alone does not cancel
// the fence, or its result would be lost. Under another leader, the target may be the holder. A stop must not wait for
// a fence.
func (s State) mayGoOnFencing() bool {
	stops := s.Hook.Role == Master && s.Hook.Wanted != Master
	return !stops && (s.Lease.Held || (!s.Lease.Superseded && !s.Orders.Stopping))
}

// noteFenced records the result of a fence. For a later term it is only a record: the next claim reads it.
func (d *decision) noteFenced(e Fenced) {
	f := &d.Fencing
	if !f.Running {
		return
	}
	f.Running = false
	// If the file says to proceed, a failed fence counts as a successful one. A void fence was given up, and proves
	// nothing.
	failed := e.Err != "" && !d.Policy.FenceProceeds
	if !e.Void && !failed {
		d.do(RecordFenced{f.Target})
	}
	// The record has come first, since a fence from an earlier term has switched the host off all the same.
	if e.Void || e.Term != d.Lease.Term {
		return
	}
	f.Err = e.Err
	if !failed {
		f.Unfenced = slices.DeleteFunc(slices.Clone(f.Unfenced), func(m cluster.Member) bool { return m.ID == f.Target.ID && m.Name == f.Target.Name })
		d.Clearance.hurry()
		return
	}
	f.Again = d.now.Add(fenceRetryInterval)
	if e.Needed && !d.cleared() {
		d.handOverTo(f.Target)
	}
}

// ownRequest is the ID of a switchover that nobody waits for.
const ownRequest = -1

// handOverTo offers the lease to a dirty host that the quorum needs. That host may start, since no other is dirty.
func (d *decision) handOverTo(m cluster.Member) {
	d.noteTransfer(TransferAsked{Request{ID: ownRequest, Move: switchover.Move{
		Target: m.ID, Hasty: true, Reason: "the service may still run on " + m.Name + ", whose vote the quorum needs",
	}}})
}
