package daemon

import (
	"context"
	"slices"

	"github.com/vipd/vipd/daemon/internal/drill"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
)

// RehearsedError is returned by [Session.Run] when a drill has stopped vipd.
// The caller then opens a new session, as after a restart.
type RehearsedError struct {
	Steps []cluster.DrillStep // what this host did, for the next session to report
}

func (*RehearsedError) Error() string { return "vipd was stopped in a drill, and starts again" }

// Drill starts a drill.
func (a api) Drill(ctx context.Context, o control.DrillOrder) (control.Drill, error) {
	s := a.node.StatusOfAll(ctx)
	f, err := forecastDrill(s, o.Kind, o.Node)
	if err != nil || o.DryRun {
		return control.Drill{Kind: o.Kind, From: f.Before, Foretold: f.After, Why: f.Why}, withExitCode(err)
	}
	answer, err := a.drills.Call(ctx, drill.Conductor(s, f), election.DrillCall{
		Step: election.DrillConduct, Drill: cluster.Drill{Kind: o.Kind, By: a.requester(ctx)}, To: o.Node, Back: o.Back,
	})
	return a.redactor().drill(drillStatus(answer.Drill, nil)), withExitCode(err)
}

// Drills returns the last drills.
func (a api) Drills(context.Context) ([]control.Drill, error) {
	var drills []control.Drill
	history := a.node.Status().History
	for _, d := range slices.Backward(a.node.Drills()) {
		drills = append(drills, a.redactor().drill(drillStatus(d, history)))
	}
	return drills, nil
}

// forecastDrill predicts the outcome of a drill, or says why it is refused.
func forecastDrill(s cluster.Status, kind, to string) (agent.Forecast, error) {
	if _, holds := s.Holder(); !holds {
		return agent.Forecast{}, noHolderError(s)
	}
	return agent.Rehearse(s, kind, to)
}
