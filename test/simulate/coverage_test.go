package simulate

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/test/testkit"
)

func TestJudgementCountsOnlyWhatCouldHaveFailed(t *testing.T) {
	for name, c := range map[string]struct {
		holds, exempt  bool
		verdicts, uses int64
		violated       bool
	}{
		"holds":                {true, false, 1, 0, false},
		"violated":             {false, false, 1, 0, true},
		"holds, and exempt":    {true, true, 0, 0, false},
		"violated, but exempt": {false, true, 0, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(1, Profile{Nodes: 1, Detect: time.Second})
			violated := w.judge(invOneGate, c.holds).unless(exStalled, c.exempt).orFail("wrong")
			got := w.tally.coverage(w.profile)
			if violated != c.violated || w.failed() != c.violated ||
				got.Verdicts[invOneGate.statement].Times != c.verdicts || got.Exemptions[exStalled.name].Times != c.uses {
				t.Errorf("violated: %t, recorded: %q%s", violated, w.broken, &got)
			}
		})
	}
}

func TestDutyHasAVerdictOnlyAfterItsLimit(t *testing.T) {
	for name, c := range map[string]struct {
		seconds  int
		met      bool
		verdicts int64
		violated bool
	}{
		"briefly due": {5, false, 0, false},
		"met":         {60, true, 1, false},
		"unmet":       {20, false, 1, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, d := newWorld(1, Profile{Nodes: 1, Detect: time.Second}), new(duty)
				for range c.seconds {
					w.judgeDuty(invLastResort, w.hosts[0], d, true, c.met, 10*time.Second).orFail("late")
					time.Sleep(time.Second)
				}
				if got := w.tally.verdicts[invLastResort.index].Load(); got != c.verdicts || w.failed() != c.violated {
					t.Errorf("%d verdicts, violations: %q", got, w.broken)
				}
			})
		})
	}
}

func TestLongRunFailsForAnInvariantWithoutAVerdict(t *testing.T) {
	allBut := func(p Profile, idle *invariant) Coverage {
		counts := newTally()
		for _, i := range invariants {
			if i != idle {
				counts.verdicts[i.index].Add(1)
			}
		}
		return counts.coverage(p)
	}
	c := allBut(Profile{}, invUnitStopOrder)
	if missing := missingVerdicts(longRun, c); len(missing) > 0 {
		t.Errorf("a profile without units lacks %q", missing)
	}
	c.Add(allBut(Profile{Units: true}, invUnitStopOrder))
	if missing := missingVerdicts(longRun, c); !slices.Equal(missing, []string{invUnitStopOrder.statement}) {
		t.Errorf("a long run lacks %q", missing)
	}
	if isEnough(longRun, 2*longRun, c) || !isEnough(longRun, 3*longRun, c) {
		t.Error("a long run that lacks a verdict should go on for three times its hours")
	}
	if missing := missingVerdicts(longRun-1, c); len(missing) > 0 {
		t.Errorf("a short run lacks %q", missing)
	}
	c.Add(allBut(Profile{Units: true}, nil))
	if missing := missingVerdicts(longRun, c); len(missing) > 0 {
		t.Errorf("after a verdict in another seed, it lacks %q", missing)
	}
	if isEnough(longRun, longRun-1, c) || !isEnough(longRun, longRun, c) {
		t.Error("a long run with all verdicts should end after its hours")
	}
}

func TestInvariantsAllApplyToTheDefaultSeeds(t *testing.T) {
	var c Coverage
	for seed := range uint64(100) {
		c.Add(newTally().coverage(profile(seed)))
	}
	if len(c.Verdicts) != len(invariants) {
		t.Errorf("%d of %d invariants apply and have a statement of their own:%s", len(c.Verdicts), len(invariants), &c)
	}
}

func TestExemptionsHaveAReasonAndTheirPlaceInTheManual(t *testing.T) {
	var manual strings.Builder
	for _, page := range []string{"limits", "design", "groups", "monitoring", "restore", "service-rules", "two-hosts"} {
		manual.WriteString(testkit.Read(t, "../../docs/"+page+".md"))
	}
	for _, e := range exemptions {
		if e.reason == "" || !strings.Contains(manual.String(), e.limit) {
			t.Errorf("%s: the reason is %q, and the manual must say %q", e.name, e.reason, e.limit)
		}
	}
}
