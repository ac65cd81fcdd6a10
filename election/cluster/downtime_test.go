package cluster

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/diag"
)

// day returns noon of a day of November 2026.
func day(n int) time.Time { return time.Date(2026, 11, n, 12, 0, 0, 0, time.UTC) }

func TestTheBestMeasurementOfAChangeCounts(t *testing.T) {
	known := func(term uint64, measured Accuracy) Change {
		return Change{From: "a", To: "b", Term: term, Measured: measured, Unheld: time.Minute}
	}
	of := func(term uint64, a Accuracy, unheld time.Duration) Measurement {
		return Measurement{Term: term, Measured: a, Unheld: unheld}
	}
	after := func(before uint64, m Measurement) Measurement {
		m.After = before
		return m
	}
	tests := map[string]struct {
		history History
		m       Measurement
		want    Change // the last
		total   time.Duration
	}{
		"the first": {
			History{known(3, "")},
			of(3, AtMost, time.Hour),
			Change{From: "a", To: "b", Term: 3, Measured: AtMost, Unheld: time.Hour},
			59 * time.Minute,
		},
		"a better one":    {History{known(3, AtMost)}, of(3, Exact, time.Second), Change{From: "a", To: "b", Term: 3, Measured: Exact, Unheld: time.Second}, 0},
		"a worse one":     {History{known(3, Exact)}, of(3, AtMost, time.Hour), known(3, Exact), 0},
		"of another term": {History{known(3, "")}, of(4, Exact, time.Hour), known(3, ""), 0},
		"a later version": {History{known(3, "")}, of(3, "by radio", time.Hour), known(3, ""), 0},
		"less than nothing": {
			History{known(3, "")}, of(3, Exact, -time.Hour), Change{From: "a", To: "b", Term: 3, Measured: Exact}, 0,
		},
		"by the holder before": {
			History{known(2, ""), known(3, AtMost)}, after(2, of(3, Exact, 1)), Change{From: "a", To: "b", Term: 3, Measured: Exact, Unheld: 1}, 0,
		},
		"by an earlier holder, and who came between never held": {
			History{known(1, Exact), known(2, ""), known(3, AtMost)}, after(1, of(3, Exact, 1)), Change{From: "a", To: "b", Term: 3, Measured: Exact, Unheld: 1}, 0,
		},
		"by an earlier holder, and another one held between": {
			History{known(1, Exact), known(2, AtMost), known(3, AtMost)}, after(1, of(3, Exact, 1)), known(3, AtMost), 0,
		},
		"by a holder that is forgotten": {History{known(3, AtMost)}, after(1, of(3, Exact, 1)), known(3, AtMost), 0},
		"why, and the service": {
			History{known(3, Exact)},
			Measurement{Term: 3, Started: 7, Stopping: 8, Lost: "it was\nfrozen"},
			Change{From: "a", To: "b", Term: 3, Measured: Exact, Unheld: time.Minute, Started: 7, Stopping: 8, Lost: "it was frozen"},
			0,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := State{History: test.history}.Apply(Command{Measurement: &test.m})
			if diff := cmp.Diff(test.want, s.History.Last()); diff != "" {
				t.Errorf("(-want +got)\n%s", diff)
			}
			if s.Unheld != test.total {
				t.Errorf("nobody held for %s in all, want %s", s.Unheld, test.total)
			}
		})
	}
}

func TestAHolderThatHasTheAddressesAgainIsInTheHistoryOnce(t *testing.T) {
	s := State{History: History{{To: "a", Term: 3}}}
	again := Measurement{Term: 3, Again: true, Time: day(1), Unheld: time.Minute, Lost: "eth0 is down"}
	other := Measurement{Term: 2, Again: true, Time: day(2), Unheld: time.Minute}
	for _, m := range []Measurement{again, again, other} {
		s = s.Apply(Command{Measurement: &m})
	}
	want := History{
		{To: "a", Term: 3},
		{
			Time: day(1), From: "a", To: "a", Term: 3, Reason: "eth0 is down", ReasonCode: diag.ReasonRegained,
			Unheld: time.Minute, Measured: Exact, Again: true,
		},
	}
	if diff := cmp.Diff(want, s.History); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	if s.Unheld != time.Minute || s.History.Since(0) != (Changes{}) {
		t.Errorf("nobody held for %s in all, and the changes are %+v", s.Unheld, s.History.Since(0))
	}
	// The holder before can't tell how much of the time of the new holder was such a break.
	if m := (Measurement{Term: 3, After: 2, Measured: Exact, Unheld: 1}); s.History.Lacks(m) {
		t.Errorf("%+v counts", m)
	}
}

// A year with a move each week and a flapping hour stays whole, and small.
func TestAFlappingClusterRemembersTheYear(t *testing.T) {
	var s State
	term := uint64(0)
	change := func(at time.Time) {
		term++
		s = s.Apply(Command{Holder: &Change{Time: at, To: "vm" + string('1'+rune(term%3)), Term: term, Reason: strings.Repeat("x", maxText), Lasted: time.Hour}})
		s = s.Apply(Command{Measurement: &Measurement{Term: term, Unheld: time.Second, Measured: AtMost}})
	}
	for week := range 52 {
		change(day(7 * week))
		if week == 30 {
			for minute := range 2000 {
				change(day(7*week + 1).Add(time.Duration(minute) * time.Second))
			}
		}
	}
	r := s.Review(time.Time{})
	days := make(map[string]bool)
	for _, c := range r.Changes {
		days[dateOf(c)] = true
	}
	if len(days) != 53 || len(r.Days) != 1 || r.Days[0].Date != "2027-05-30" {
		t.Errorf("%d days are left one by one, and the sums of %+v", len(days), r.Days)
	}
	if r.Loss != 2051 || r.Unheld != 2052*time.Second || r.Longest != time.Second || r.Since != day(0) {
		t.Errorf("the sum is %+v since %s", r.Sum, r.Since)
	}
}

func TestTheHistoryIsBounded(t *testing.T) {
	var s State
	for term := range uint64(2000) {
		at := day(0).Add(time.Duration(term) * 12 * time.Hour) // 2.7 years
		s = s.Apply(Command{Holder: &Change{Time: at, To: "a", Term: term + 1, Reason: strings.Repeat("x", maxText), Lasted: time.Hour}})
		s = s.Apply(Command{Measurement: &Measurement{Term: term + 1, Unheld: time.Hour, Measured: AtMost, Started: time.Second, Lost: strings.Repeat("y", maxText)}})
	}
	past, err := json.Marshal(s.Past)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("the past has %d bytes", len(past))
	if len(past) > 200_000 {
		t.Errorf("the past has %d bytes", len(past))
	}
	if r := s.Review(time.Time{}); s.History.Last().Time.Sub(r.Since) < 365*24*time.Hour {
		t.Errorf("it remembers only what came since %s", r.Since)
	}
}

func TestOnlyWhatHappenedInTheWindowCounts(t *testing.T) {
	s := State{
		Past: Past{Days: []Day{{"2026-11-02", Sum{Unheld: 1}}, {"2026-11-04", Sum{Loss: 2, Unheld: 10, Longest: 7}}}},
		History: History{
			{Time: day(3), From: "a", To: "b", Unheld: 100, Measured: Exact},
			{Time: day(5), From: "b", To: "a", Unheld: 72 * time.Hour, Measured: AtMost, Asked: true},
			{Time: day(6), From: "a", To: "b"},
		},
	}
	got := s.Review(day(4))
	want := Record{
		Since: day(4), Changes: s.History[1:], Days: s.Past.Days[1:],
		Sum: Sum{Changes: Changes{Operator: 1, Loss: 3}, Unheld: 24*time.Hour + 10, Longest: 24 * time.Hour, Asked: 24 * time.Hour, Unknown: 1},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	if got := s.Review(day(1)); !got.Since.Equal(day(2).Add(-12 * time.Hour)) {
		t.Errorf("it begins at %s", got.Since)
	}
}
