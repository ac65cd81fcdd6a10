package api

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// scheduleTransfer schedules a switchover. The target's health is not checked, since it
// may change by then.
func (g *GroupServer) scheduleTransfer(ctx context.Context, t control.Transfer, s cluster.Status) (control.Moved, error) {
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

// Scheduler performs the scheduled switchovers of one group. All fields are required.
type Scheduler struct {
	Node     *election.Node
	Agent    *agent.Agent
	Settings func() *config.Config
	Explain  func(context.Context, error) error // finds the cause of a refused switchover
	Log      *zap.Logger
}

// Run performs a scheduled switchover on whichever member is
// leader when it is due. The schedule is cleared first, so that it runs at most
// once.
func (k Scheduler) Run(ctx context.Context) error {
	isScheduled := func() bool { return !k.Node.Outline().Appointment.At.IsZero() }
	for wait.Poll(ctx, k.Node.NextChange, isScheduled) {
		if !k.Node.Leading() {
			continue
		}
		appointment := k.Node.Orders.Appointment()
		due, missed := appointment.Due(time.Now())
		if !due {
			continue
		}
		err := k.Node.Orders.Appoint(ctx, cluster.Appointment{})
		switch {
		case err != nil:
		case missed:
			k.Log.Warn("skipping a scheduled switchover that is long overdue", zap.Time("at", appointment.At))
		case appointment.Node != k.Settings().Node.Name:
			if err = k.Node.Status().CheckVoluntary(appointment.Node); err != nil {
				break
			}
			_, err = k.Agent.Transfer(ctx, switchover.Move{
				Target: appointment.Node, Reason: "asked for by " + appointment.By + ", for this time", Cause: cluster.ByOperator, Hasty: appointment.Hasty,
			})
			err = k.Explain(ctx, err)
		}
		if err != nil {
			k.Log.Warn("a scheduled switchover failed", zap.String("error", hint.Text(err)))
		}
	}
	return nil
}
