package downtime

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
)

// A holder that fails cannot say when it stopped. This file estimates that from the last contact with it, or asks the
// other members if this host was down itself. If all hosts were down, only the last timestamp on disk remains, and
// only that case uses a wall clock.

// heldUntil returns when there last was a holder, as far as this host knows.
func (w *Tracker) heldUntil(history cluster.History) (lease.Instant, cluster.Accuracy) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range slices.Backward(history) {
		for _, t := range slices.Backward(w.tenures) {
			if t.term == c.Term {
				return cmp.Or(t.ended, w.group.Now()), cluster.Exact
			}
		}
		if at := w.group.Protocol.AliveIn(c.Term); at != 0 && !w.marks.HadRestoredLeader(w.group.Info, c.Term) {
			return at, cluster.AtMost
		}
		if c.To != w.group.Name {
			break
		}
		// This host had a lease in that term but never held, or has restarted
		// since.
	}
	if off := time.Since(w.stamped.Time); !w.stamped.Time.IsZero() && off > 0 {
		return w.group.Now().Add(-off), cluster.About
	}
	return w.started, cluster.AtLeast
}

// CurrentDowntime returns the current downtime, as far as this host knows.
func (w *Tracker) CurrentDowntime() time.Duration {
	until, _ := w.heldUntil(w.group.Machine.State().History)
	return max(0, w.group.Now().Sub(until))
}

// lastHeld is a member's estimate of when there last was a holder before a
// given term.
type lastHeld struct {
	Ago      time.Duration    `json:"ago"`
	Measured cluster.Accuracy `json:"measured"`
	Change   time.Time        `json:"change,omitzero"` // of the member's last change of holder before that term; zero if it has none
}

// fits is false if the estimate is about a holder that h lacks, such as one that restored hosts have elected.
func (l lastHeld) fits(h cluster.History) bool {
	return l.Change.IsZero() || slices.ContainsFunc(h, func(c cluster.Change) bool { return c.Time.Equal(l.Change) })
}

// answerLastHeld answers a new holder that does not know when its predecessor
// last held.
func (w *Tracker) answerLastHeld(_ context.Context, term uint64) (lastHeld, error) {
	before := slices.DeleteFunc(slices.Clone(w.group.Machine.State().History), func(c cluster.Change) bool { return c.Term >= term })
	until, accuracy := w.heldUntil(before)
	if accuracy == cluster.About && w.stampedTerm() >= term { // the history of the host that asks may lack that holder
		until = w.started
		accuracy = cluster.AtLeast
	}
	return lastHeld{w.group.Now().Sub(until), accuracy, before.Last().Time}, nil
}

// findLastHeld returns the most accurate estimate of when the VIPs were last held before term. It asks the peers unless
// this host has heard that holder.
func (w *Tracker) findLastHeld(ctx context.Context, term uint64) (until lease.Instant, accuracy cluster.Accuracy) {
	st := w.group.Machine.State()
	next := time.Now()
	if i := slices.IndexFunc(st.History, func(c cluster.Change) bool { return c.Term >= term }); i >= 0 {
		next = st.History[i].Time
	}
	until = w.started
	accuracy = cluster.AtLeast
	consider := func(l lastHeld) {
		at := w.group.Now().Add(-l.Ago)
		if l.Measured == cluster.About && l.Ago <= time.Since(next) { // a timestamp from the time of a later holder
			return
		}
		if l.Measured.Betters(accuracy) || (l.Measured == accuracy && at > until) {
			until = at
			accuracy = l.Measured
		}
	}
	own, _ := w.answerLastHeld(ctx, term) // it never fails
	consider(own)
	if accuracy.Betters(cluster.About) {
		return until, accuracy
	}
	for _, m := range st.Members {
		if m.ID == string(w.group.Self) || m.Address == cluster.StoredAddress {
			continue
		}
		if l, err := w.ask(ctx, m, term); err == nil && l.fits(st.History) {
			consider(l)
		}
	}
	return until, accuracy
}

func (w *Tracker) ask(ctx context.Context, m cluster.Member, term uint64) (lastHeld, error) {
	ctx, cancel := context.WithTimeout(ctx, group.BriefTimeout)
	defer cancel()
	return apiLastHeld.Call(ctx, w.peers, m.Address, term)
}
