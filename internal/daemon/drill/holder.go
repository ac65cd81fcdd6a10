package drill

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// begin runs on the holder. It rechecks that the drill is allowed, records its
// start, and moves the VIPs a second later.
func (r *Runner) begin(ctx context.Context, c Request) (Answer, error) {
	st := r.Node.Status()
	f, err := r.Forecast(st, c.Drill.Kind, c.To)
	if err == nil && c.Drill.Kind == cluster.DrillCrash && r.Settings().Fences() {
		err = hint.New("the next holder would fence this host", "run a stop drill instead")
	}
	if err != nil {
		return Answer{}, err
	}
	if r.drilling.Swap(true) {
		return Answer{}, hint.New("another drill has just begun", "`vipd history` shows when it is over")
	}
	r.stopped.Store(nil)
	d := cluster.Drill{Term: st.Term, Kind: c.Drill.Kind, Time: time.Now(), By: c.Drill.By, From: f.Before, Foretold: f.After, Why: f.Why}
	if err := r.Node.RecordDrill(ctx, d); err != nil {
		r.drilling.Store(false)
		return Answer{}, fmt.Errorf("record the drill: %w", err)
	}
	return Answer{Drill: d, Target: r.Target()}, r.background(func(ctx context.Context) {
		defer r.drilling.Store(false)
		if !wait.Sleep(ctx, watchBefore) {
			return
		}
		r.Log.Info("a drill", zap.String("kind", d.Kind), zap.Uint64("term", d.Term))
		if err := r.trigger(ctx, d, c.To); err != nil {
			r.Log.Warn("the drill has failed", zap.String("error", hint.Text(err)))
			d.Failure = cluster.Brief(hint.Text(err))
			r.record(ctx, d)
			return
		}
		late := time.Now().Add(control.DrillLimit)
		for time.Now().Before(late) && wait.Sleep(ctx, pollInterval) {
			if l := r.Node.Lease(); !l.Held || l.Term != d.Term {
				return
			}
		}
	})
}

func (r *Runner) record(ctx context.Context, d cluster.Drill) {
	if err := r.Node.RecordDrill(ctx, d); err != nil {
		r.Log.Warn("cannot record the outcome of a drill", zap.String("error", hint.Text(err)))
	}
}

// trigger triggers the drill's switchover or failure, by mechanisms that also
// exist outside drills.
func (r *Runner) trigger(ctx context.Context, d cluster.Drill, to string) error {
	// A member whose idle disk has stalled looks healthy, and the election may need its vote.
	if err := r.Node.Membership.CheckAllWrite(ctx); err != nil {
		return fmt.Errorf("the VIPs have not moved: %w", err)
	}
	st := r.Node.Status()
	if _, err := r.Forecast(st, d.Kind, to); err != nil {
		return err
	}
	if st.Term != d.Term {
		return errors.New("the VIPs moved before the drill started")
	}
	switch d.Kind {
	case cluster.DrillTransfer:
		_, err := r.Agent.Transfer(ctx, switchover.Move{Target: to, Reason: "asked for by " + d.By, Cause: cluster.ByOperator})
		return err
	case cluster.DrillStop:
		resume := r.CarriesGroups()
		r.restart.Store(!resume)
		r.resumed.Store(resume)
		r.Agent.Report(agent.StopAsked{Resume: resume})
	case cluster.DrillCrash:
		r.Node.Vanish(max(3*r.Settings().Detect, 3*time.Second))
	case cluster.DrillCheck:
		name, _ := agent.FailingCheck(r.Agent.State().Health.Checks)
		lasts := 2 * r.Settings().Detect
		if len(r.Settings().Hooks.Prepare) > 0 {
			lasts += r.Settings().Hooks.Timeout // a host that recovers during the prepare hook does not hand over
		}
		r.Monitor.Fail(name, control.DrillLimit, lasts)
	}
	return nil
}
