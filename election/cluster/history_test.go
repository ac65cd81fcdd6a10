package cluster

import (
	"testing"
	"time"
)

func TestTheHoldDownGetsLongerWithEachLoss(t *testing.T) {
	at := func(minutes float64) time.Time {
		return time.Date(2026, 11, 27, 12, 0, 0, 0, time.UTC).Add(time.Duration(minutes * float64(time.Minute)))
	}
	change := func(minutes float64, to string) Change { return Change{Time: at(minutes), To: to} }
	asked := func(minutes float64, to string) Change { return Change{Time: at(minutes), To: to, Asked: true} }
	tests := map[string]struct {
		history History
		want    time.Duration // counted from the last change
	}{
		"never held":               {nil, 0},
		"holds":                    {History{change(0, "a")}, 0},
		"lost it late":             {History{change(0, "a"), change(6, "b")}, 0},
		"lost it soon":             {History{change(0, "a"), change(1, "b")}, 0},
		"an operator moved it":     {History{change(0, "a"), change(1, "b"), change(2, "a"), asked(3, "b")}, 0},
		"twice":                    {History{change(0, "a"), change(1, "b"), change(2, "a"), change(3, "b")}, time.Minute},
		"three times":              {History{change(0, "a"), change(1, "b"), change(2, "a"), change(3, "b"), change(6, "a"), change(7, "b")}, 2 * time.Minute},
		"with a good time between": {History{change(0, "a"), change(1, "b"), change(2, "a"), change(9, "b"), change(10, "a"), change(11, "b")}, 0},
		"long ago":                 {History{change(0, "a"), change(1, "b"), change(300, "a"), change(301, "b")}, 0},
		"it was elected once more": {History{change(0, "a"), change(1, "a")}, 0},
		"others have no hold-down": {History{change(0, "b"), change(1, "c")}, 0},
		"as often as one likes":    {flapping(100, at), time.Hour},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			for i := range test.history {
				if i > 0 {
					test.history[i].Lasted = test.history[i].Time.Sub(test.history[i-1].Time)
				}
			}
			for i := range test.history {
				test.history[i].Time = at(float64(-1_000_000 * i)) // clocks that are years apart
			}
			if got := test.history.HoldDown("a", 0); got != test.want {
				t.Errorf("it waits %s, want %s", got, test.want)
			}
			if got, want := test.history.HoldDown("a", time.Minute), max(0, test.want-time.Minute); got != want {
				t.Errorf("a minute later it waits %s, want %s", got, want)
			}
		})
	}
}

func flapping(n int, at func(float64) time.Time) History {
	var history History
	for i := range n {
		history = append(history, Change{Time: at(float64(3 * i)), To: "a"}, Change{Time: at(float64(3*i + 2)), To: "b"})
	}
	return history
}

func TestChangesAreCountedByTheirCause(t *testing.T) {
	h := History{
		{To: "vm1", Term: 2}, // the first holder
		{From: "vm1", To: "vm2", Term: 3},
		{From: "vm2", To: "vm1", Term: 4, Planned: true},
		{From: "vm1", To: "vm2", Term: 5, Planned: true, Asked: true},
		{From: "vm2", To: "vm1", Term: 6, Planned: true, Cloud: true},
		{From: "vm1", To: "vm1", Term: 8}, // the same host, after a loss of contact
	}
	for term, want := range map[uint64]Changes{0: {1, 1, 1, 2}, 3: {1, 1, 1, 1}, 8: {}} {
		if got := h.Since(term); got != want {
			t.Errorf("since term %d: %+v, want %+v", term, got, want)
		}
	}
}
