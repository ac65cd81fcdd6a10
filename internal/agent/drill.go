package agent

import (
	"fmt"
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hint"
)

// Rehearse predicts the outcome of a drill of the given kind (a dry run). For a
// transfer, target is the name or ID of the member to take over; empty means
// the best candidate. Like [Suppose.Forecast], Rehearse is a pure function, and
// it returns the same errors. Any other error says why the drill is refused:
// the holder's failure must be the only one in the cluster.
func Rehearse(s cluster.Status, kind, target string) (Forecast, error) {
	if s.Frozen != nil {
		return Forecast{}, errFrozen
	}
	if err := Whole(s); err != nil {
		return Forecast{}, err
	}
	if h := s.Holding; h != nil && (h.Starting > 0 || h.Failure != "") {
		return Forecast{}, hint.New(s.Leader.Name+" has not started the service yet", "`vipd status` says more")
	}
	if kind == cluster.DrillTransfer {
		to, err := Successor(s, target)
		why := "an operator chose it"
		if target == "" {
			why = "it is the best eligible member"
		}
		return Forecast{Before: s.Leader.Name, After: to, Why: why, Planned: true}, err
	}
	suppose, err := drillScenario(s.Leader, kind)
	if err != nil {
		return Forecast{}, err
	}
	f, err := suppose.Forecast(s)
	if err == nil && (f.After == "" || f.After == f.Before) {
		err = hint.New("no other host would take over: "+f.Why, "see `vipd status`")
	}
	if err == nil {
		err = s.CheckVoluntary(f.After)
	}
	f.Planned = kind != cluster.DrillCrash
	return f, err
}

// Whole checks that the cluster is fully healthy. Its error names a member that
// is unreachable or ineligible to hold. A witness only has to be reachable.
func Whole(s cluster.Status) error {
	for _, m := range s.Members {
		what, advice := m.Obstacle(s.Detect)
		if what != "" && (!m.Witness || m.Contact > s.Detect) {
			return hint.New(fmt.Sprintf("a drill needs all members, and %s is not ready: %s", m.Name, what), advice)
		}
	}
	return nil
}

// drillScenario returns the failure that a drill injects on the holder.
func drillScenario(holder cluster.Member, kind string) (Suppose, error) {
	if kind != cluster.DrillCheck {
		return Suppose{Lose: []string{holder.ID}}, nil // a stopped holder also loses its vote
	}
	name, ok := FailingCheck(holder.Checks)
	if !ok {
		return Suppose{}, hint.New(holder.Name+" has no check that makes it hand over", "a check without `weight` does")
	}
	return Suppose{Fail: []string{name + "@" + holder.ID}}, nil
}

// FailingCheck returns the name of the check that a drill makes fail: the first
// whose failure makes a host unhealthy. It returns false if there is none.
func FailingCheck(checks []cluster.Check) (name string, ok bool) {
	i := slices.IndexFunc(checks, func(c cluster.Check) bool { return c.Weight == 0 })
	if i < 0 {
		return "", false
	}
	return checks[i].Name, true
}
