package downtime

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
)

// This file keeps the periods in which a group's service was down because it had failed. They may span several
// changes of holder, or none.

// Outage is one period. Its JSON is stored. The times are those of the holders' clocks.
type Outage struct {
	Began  time.Time `json:"began"`
	Ended  time.Time `json:"ended,omitzero"` // zero while it lasts
	Host   string    `json:"host"`           // on which the service failed first
	Reason string    `json:"reason"`
	Term   uint64    `json:"term"` // of the last holder that has found the service down
}

// maxKept limits the list.
const maxOutages = 50

// Sighting says that a holder has found its service up or down.
type Sighting struct {
	Outage // its Began is the time of the sighting
	Up     bool
}

// Start is a holder's successful start of the service, as the history of holders has it.
type Start struct {
	Term uint64
	Time time.Time
}

// WithSighting returns the list, oldest first, after a sighting, and whether that differs. A stored history may have a holder
// without a sighting, whose start then ends an outage.
func WithSighting(list []Outage, s Sighting, starts []Start) (next []Outage, changed bool) {
	next = slices.Clone(list)
	last := len(next) - 1
	open := last >= 0 && next[last].Ended.IsZero()
	if open {
		if i := slices.IndexFunc(starts, func(x Start) bool { return x.Term > next[last].Term && x.Term < s.Term }); i >= 0 {
			next[last].end(starts[i].Time)
			open = false
			changed = true
		}
	}
	switch {
	case open && s.Up:
		next[last].end(s.Began)
	case open && next[last].Term < s.Term:
		next[last].Term = s.Term
	case !open && !s.Up:
		next = append(next[max(0, len(next)+1-maxOutages):], s.Outage)
	default:
		return next, changed
	}
	return next, true
}

// end tolerates clocks that differ.
func (o *Outage) end(at time.Time) {
	o.Ended = at
	if at.Before(o.Began) {
		o.Ended = o.Began
	}
}

// noteSighting queues what a holder knows about its service, if that is new. The caller must hold w.mu.
func (w *Tracker) noteSighting(t transition) {
	s := Sighting{Began: time.Now(), Host: w.group.Name, Reason: cluster.Brief(diag.WithoutHints(t.Failure)), Term: t.Term, Up: t.Up}
	if (!t.Up && t.Failure == "") || (s.Up == w.sighted.Up && s.Term == w.sighted.Term) {
		return
	}
	w.sightings.add(s)
	w.sighted = s
}

// recordSightings writes the sightings of the term in which this host leads, and drops the others.
func (w *Tracker) recordSightings(ctx context.Context) {
	if err := w.sightings.drain(func(s Sighting) error { return w.recordSighting(ctx, s) }); err != nil {
		w.group.Log.Debug("the state of the service is not in the history yet", zap.Error(err))
	}
}

func (w *Tracker) recordSighting(ctx context.Context, s Sighting) error {
	if w.group.Leader() != w.group.Self || w.group.Raft.CurrentTerm() != s.Term {
		return nil
	}
	if err := w.replicator.AwaitState(ctx); err != nil {
		return err
	}
	command, changed := SightingCommand(w.group.Machine.State(), s)
	if !changed {
		return nil
	}
	return w.replicator.Commit(ctx, command)
}
