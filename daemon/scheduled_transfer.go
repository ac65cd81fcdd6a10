package daemon

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/wait"
)

// scheduleTransfer schedules a switchover. The target's health is not checked, since it
// may change by then.
func (a api) scheduleTransfer(ctx context.Context, t control.Transfer, s cluster.Status) (control.Moved, error) {
	to := ""
	for _, m := range s.Members {
		if t.Node == m.Name || t.Node == m.ID {
			to = m.Name
		}
	}
	switch {
	case t.Node != "" && to == "":
		return control.Moved{}, withExitCode(cluster.UnknownMember(t.Node))
	case !t.At.After(time.Now()):
		return control.Moved{}, control.UsageError("`date` shows the time of this host", "%s is in the past", t.At.Format(time.RFC3339))
	case t.DryRun:
		return control.Moved{From: s.Leader.Name, To: to, Term: s.Term}, nil
	}
	err := a.node.Appoint(ctx, cluster.Appointment{At: t.At, Node: to, Hasty: t.Hasty, By: a.requester(ctx)})
	return control.Moved{From: s.Leader.Name, To: to, Term: s.Term}, withExitCode(err)
}

// runScheduledTransfer performs a scheduled switchover on whichever member is
// leader when it is due. The schedule is cleared first, so that it runs at most
// once.
func (g *group) runScheduledTransfer(ctx context.Context) error {
	for wait.Sleep(ctx, coalesce.Wait(time.Second)) {
		if !g.node.Leading() {
			continue
		}
		appointment := g.node.Appointment() //nolint:contextcheck // its signature is released API, and its wait has a timeout
		due, missed := appointment.Due(time.Now())
		if !due {
			continue
		}
		err := g.node.Appoint(ctx, cluster.Appointment{})
		switch {
		case err != nil:
		case missed:
			g.cfg.Log.Warn("skipping a scheduled switchover that is long overdue", zap.Time("at", appointment.At))
		case appointment.Node != g.cfg.settings().Node.Name:
			if err = g.node.Status().CheckVoluntary(appointment.Node); err != nil {
				break
			}
			_, err = g.agent.Transfer(ctx, election.Move{
				Target: appointment.Node, Reason: "asked for by " + appointment.By + ", for this time", Cause: cluster.ByOperator, Hasty: appointment.Hasty,
			})
		}
		if err != nil {
			g.cfg.Log.Warn("a scheduled switchover failed", zap.String("error", hint.Text(err)))
		}
	}
	return nil
}
