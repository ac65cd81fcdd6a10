package agent

import (
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// fenceRetryInterval is the retry interval of a failing fence hook.
const fenceRetryInterval = 5 * time.Second

// Fencing tracks the fencing of previous holders that did not release cleanly.
// It applies only if a fence hook is configured.
type Fencing struct {
	Claiming bool             // a [Claim] is in progress
	ClaimErr string           // why the last Claim failed
	Claimed  uint64           // last term for which a Claim succeeded
	Unfenced []cluster.Member // the holders still to fence in that term
	Running  bool             // the hook is running for Unfenced[0]
	Err      string           // why the hook last failed in this term; empty on success
	Again    time.Time        // when to retry the hook
}

// clearErrors clears the errors of the previous term.
func (f *Fencing) clearErrors() { f.ClaimErr, f.Err = "", "" }

// extendTo extends the last claim to term, because no other host has held in
// between.
func (f *Fencing) extendTo(term uint64) { f.Claimed = term }

// begin enables fencing from the lease after term on.
func (f *Fencing) begin(term uint64) { f.Claimed, f.Unfenced = term, nil }

// cleared reports whether all previous holders have released or are fenced.
// Without a fence hook, holding the lease is sufficient.
func (s State) cleared() bool {
	return !s.isReleased() && (!s.Policy.Fence || s.Fencing.Claimed == s.Lease.Term && len(s.Fencing.Unfenced) == 0)
}

// advanceFencing advances fencing: it asks which holders must be fenced, then runs the
// fence hook for each.
func (d *decision) advanceFencing() {
	f := &d.Fencing
	switch {
	case d.Orders.Stopping, !d.mayBegin(), f.Claiming, d.Release.Running:
	case f.Claimed != d.Lease.Term, d.isReleased():
		if f.ClaimErr == "" || d.retry {
			f.Claiming = true
			d.do(Claim{d.Lease.Term})
		}
	case !d.scriptRunning() && (f.Err == "" || !d.now.Before(f.Again)):
		f.Running = true
		m := f.Unfenced[0]
		d.do(RunFence{Previous: m, Term: d.Lease.Term, Reason: m.Name + " was the holder and did not release the VIPs cleanly"})
	}
}

func (d *decision) noteClaimed(e Claimed) {
	f := &d.Fencing
	if f.Claiming = false; e.Term != d.Lease.Term || e.Term == f.Claimed && !d.isReleased() {
		return
	}
	if f.ClaimErr = e.Err; e.Err == "" {
		f.Claimed, f.Unfenced = e.Term, e.Unfenced
		d.Release.revoke(e.Term)
	}
}

// noteFenced records the result of the fence hook. A run for an earlier term is
// ignored, because the fenced host may have held again since.
func (d *decision) noteFenced(e Fenced) {
	f := &d.Fencing
	f.Running = false
	if e.Void || !d.Lease.Held || e.Term != d.Lease.Term || len(f.Unfenced) == 0 {
		return
	}
	if f.Err = e.Err; e.Err != "" && !d.Policy.FenceProceeds {
		f.Again = d.now.Add(fenceRetryInterval)
		return
	}
	d.do(RecordFenced{f.Unfenced[0], d.Lease.Term})
	f.Unfenced = f.Unfenced[1:]
}
