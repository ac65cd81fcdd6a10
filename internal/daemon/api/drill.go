package api

import (
	"context"
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/drill"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/hint"
)

// This file answers `vipd drill`. A drill is a rehearsed failover: the holder gives up the VIPs in one of several ways,
// while the other members measure the outage. This host first predicts the outcome, and refuses a drill in a cluster
// that could not take the failure. It then passes the drill to its conductor, the member that coordinates it.

// Drill has a drill conducted, and returns what the conductor reports. A dry run returns only the prediction. The
// result is redacted, since it can quote a script's output.
func (g *GroupServer) Drill(ctx context.Context, o control.DrillOrder) (control.Drill, error) {
	s := g.Node.StatusOfAll(ctx)
	f, err := ForecastDrill(s, o.Kind, o.Node)
	if err != nil || o.DryRun {
		return control.Drill{Kind: o.Kind, From: f.Before, Foretold: f.After, Why: f.Why}, feature.WithExitCode(err)
	}
	answer, err := g.Driller.Call(ctx, drill.Conductor(s, f), drill.Request{
		Step: drill.StepConduct, Drill: cluster.Drill{Kind: o.Kind, By: g.requester(ctx)}, To: o.Node, Back: o.Back,
	})
	return g.redactor().Drill(publicDrill(answer.Drill, nil)), feature.WithExitCode(err)
}

// Drills returns the last drills, the newest first.
func (g *GroupServer) Drills(context.Context) ([]control.Drill, error) {
	var drills []control.Drill
	history := g.Node.Status().History
	for _, d := range slices.Backward(g.Node.Drills()) {
		drills = append(drills, g.redactor().Drill(publicDrill(d, history)))
	}
	return drills, nil
}

// ForecastDrill predicts the outcome of a drill, or says why it is refused. to names the member that is to take over,
// or is "" for the best candidate.
func ForecastDrill(s cluster.Status, kind, to string) (agent.Forecast, error) {
	if _, holds := s.Holder(); !holds {
		return agent.Forecast{}, noHolderError(s)
	}
	if kind == cluster.DrillCrash && s.PairMode() != "" {
		return agent.Forecast{}, hint.New("a crash drill cannot work in a pair: the holder would keep the casting vote, as it does when the standby fails",
			"run `vipd drill stop`; to test a takeover, cut the holder's power")
	}
	return agent.Rehearse(s, kind, to)
}
