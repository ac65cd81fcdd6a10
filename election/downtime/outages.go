package downtime

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
)

// noteSighting queues what a holder knows about its service, if that is new. The caller must hold w.mu.
func (w *Tracker) noteSighting(t transition) {
	s := Sighting{Outage: Outage{Began: time.Now(), Host: w.group.Name, Reason: cluster.Brief(diag.WithoutHints(t.Failure)), Term: t.Term}, Up: t.Up}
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
