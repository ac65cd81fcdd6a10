package api

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
)

// ExplainRefusal replaces the error of a refused switchover by its present cause, where the state has one. The result
// still matches err.
func (g *GroupServer) ExplainRefusal(ctx context.Context, err error) error {
	_, unknown := errors.AsType[*cluster.UnknownError](err)
	switch {
	case err == nil, unknown, errors.Is(err, cluster.ErrNoLeader):
		return err
	case g.Node.Orders.Halt() != nil:
		return hint.Explain(err, "no member can take over: "+diag.HaltReason, "run `vipd service start` first")
	case err.Error() == switchover.ErrNoSuccessor.Error(): // of a remote leader's error, only the text arrives
		s := g.Node.Ask(ctx)
		// The members' records say nothing then, since they are part of the log.
		for _, d := range g.describe(s).Complete().Diagnostics {
			if d.Code == diag.CodeLogStalled {
				return hint.Explain(err, "no member can take over: "+d.Text, d.Hint)
			}
		}
		return whyNoSuccessor(s, err)
	}
	return err
}

// whyNoSuccessor names the obstacle of each standby in s, with the hint for the best one.
func whyNoSuccessor(s cluster.Status, err error) error {
	if s.Leader.ID == "" {
		return err
	}
	var reasons []string
	var advice string
	for _, m := range s.Ranked() {
		if m.ID == s.Leader.ID || m.Witness || m.Address == cluster.StoredAddress {
			continue
		}
		m.Member = m.Beside(s.Leader)
		what, remedy := m.Obstacle(s.Detect)
		if m.ObstacleKind(s.Detect) == cluster.NoObstacle {
			what = "has not confirmed that it is ready"
			remedy = "try again in a few seconds"
		}
		reasons = append(reasons, m.Name+" can't take over: "+what)
		advice = cmp.Or(advice, remedy)
	}
	if len(reasons) == 0 {
		return hint.Explain(err, "no member but "+s.Leader.Name+" has this group's VIPs", "add a standby")
	}
	return hint.Explain(err, strings.Join(reasons, "; "), advice)
}
