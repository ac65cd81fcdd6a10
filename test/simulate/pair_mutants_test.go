//go:build mutants

package simulate

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/election/lease"
)

// TestMutantsOfAPair expects each stage of [pairRules] to do harm without its rule.
func TestMutantsOfAPair(t *testing.T) {
	defer func() { lease.LeaveOut = "" }()
	for name, r := range pairRules {
		t.Run(name, func(t *testing.T) {
			lease.LeaveOut = name
			if w := r.stage.playOn(t, withoutGroups(pairOf(r.mode))); !strings.Contains(strings.Join(w.broken, "\n"), r.harm) {
				t.Errorf("the violations are %q\n%s", w.broken, w.timeline)
			}
		})
	}
}

func TestMutantsOfAPairsRelease(t *testing.T) {
	lease.LeaveOut = "pair: release"
	defer func() { lease.LeaveOut = "" }()
	for name, s := range releases {
		t.Run(name, func(t *testing.T) {
			if w := s.playOn(t, slowPair(name == "stop")); !w.overlap {
				t.Errorf("the violations are %q\n%s", w.broken, w.timeline)
			}
		})
	}
}

// A frozen host shows this mutant only if its heartbeat resumes before Raft steps down.
func TestMutantsOfAPairsSecondLease(t *testing.T) {
	lease.LeaveOut = "pair: one lease"
	defer func() { lease.LeaveOut = "" }()
	if w := stage(interruptions["ineligible"].afterTakeover).playOn(t, slowPair(false)); !w.overlap {
		t.Errorf("the violations are %q\n%s", w.broken, w.timeline)
	}
}

func TestMutantsOfAPairsCarriedRecord(t *testing.T) {
	lease.LeaveOut = "pair: carry"
	defer func() { lease.LeaveOut = "" }()
	if w := stage(yieldWithRunningService).playOn(t, withSlowClock()); !strings.Contains(strings.Join(w.broken, "\n"), "service") {
		t.Errorf("the violations are %q\n%s", w.broken, w.timeline)
	}
}
