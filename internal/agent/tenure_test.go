package agent

import (
	"testing"

	"github.com/vipd/vipd/election/cluster"
)

func TestInterruptionIsPlannedOnlyIfAnOperatorHasAsked(t *testing.T) {
	handsOver := func(cause cluster.Cause, healthy bool) func(*State) {
		return func(s *State) {
			s.Move = Move{Stage: Hooking, Cause: cause, Reason: "a switchover"}
			s.Health.Healthy, s.Health.Reason = healthy, "a check fails"
		}
	}
	for name, test := range map[string]struct {
		change  func(*State)
		planned bool
	}{
		"preemption":               {handsOver(cluster.ByItself, true), false},
		"failed check":             {handsOver(cluster.ByItself, false), false},
		"transfer while unhealthy": {handsOver(cluster.ByOperator, false), true},
		"failed exclusive check":   {func(s *State) { handsOver(cluster.ByItself, true)(s); s.Health.Excluded = "a replica" }, false},
		"lease lost in a transfer": {func(s *State) { s.Move = Move{Stage: Preparing, Cause: cluster.ByOperator} }, false},
		"service stop":             {func(s *State) { s.Orders.Halted = true }, true},
		"shutdown":                 {func(s *State) { s.Orders.Stopping = true }, true},
		"restart by a reload":      {func(s *State) { s.Service.Restarting = true }, true},
		"restart after a failure":  {func(s *State) { s.Service.Restarting, s.Backoff.Failure = true, "it hangs" }, false},
	} {
		var s State
		s.Gate.Armed, s.Health.Known, s.Health.Healthy = true, true, true
		if test.change(&s); s.tenure().Planned != test.planned {
			t.Errorf("%s: %+v", name, s.tenure())
		}
	}
}
