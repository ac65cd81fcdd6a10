package main

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/control"
)

// The sessions have no such drill: the simulator has no service that a member could probe.
func TestDrillReportSaysWhatClientsSaw(t *testing.T) {
	ms := func(n int) control.Millis { return control.Millis(time.Duration(n) * time.Millisecond) }
	before := control.Drill{Kind: "transfer", Time: time.Date(2026, 11, 23, 3, 0, 0, 0, time.UTC), From: "vm1", To: "vm3", Over: true, Outage: new(ms(30))}
	drill := control.Drill{
		Kind: "crash", From: "vm1", To: "vm2", Foretold: "vm2", Why: "it is the best", Over: true, Unheld: new(ms(4)), Whole: ms(4000),
		Views: []control.DrillView{{Host: "vm3", Target: "tcp://42.159.241.126:80", Asked: 400, Lost: 50, Outage: ms(500), Two: "no"}},
	}
	const want = `vm1 → vm2 in a drill (crash)
  no holder for 4 ms
  no answer for 500 ms: vm3 asked tcp://42.159.241.126:80 400 times, 50 failed
  two hosts answered: no
  predicted vm2: it is the best
  all members were healthy again after 4.0 s
  before: 2026-11-23 03:00:00 transfer vm1 → vm3, no answer for 30 ms`
	if d := cmp.Diff(want, drillText(drill, []control.Drill{before})); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}
