package api

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
)

// scheduleTransfer schedules a switchover. The target's health is not checked, since it
// may change by then.
func (g *Group) scheduleTransfer(ctx context.Context, t control.Transfer, s cluster.Status) (control.Moved, error) {
	to := ""
	for _, m := range s.Members {
		if t.Node == m.Name || t.Node == m.ID {
			to = m.Name
		}
	}
	switch {
	case t.Node != "" && to == "":
		return control.Moved{}, feature.WithExitCode(cluster.UnknownMember(t.Node))
	case !t.At.After(time.Now()):
		return control.Moved{}, control.UsageError("`date` shows the time of this host", "%s is in the past", t.At.Format(time.RFC3339))
	case t.DryRun:
		return control.Moved{From: s.Leader.Name, To: to, Term: s.Term}, nil
	}
	err := g.Node.Orders.Appoint(ctx, cluster.Appointment{At: t.At, Node: to, Hasty: t.Hasty, By: g.requester(ctx)})
	return control.Moved{From: s.Leader.Name, To: to, Term: s.Term}, feature.WithExitCode(err)
}
