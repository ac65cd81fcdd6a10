package downtime

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

const s = time.Second

func at(second int) time.Time { return time.Unix(int64(second), 0).UTC() }

// run returns a run, which lasts if ended is 0.
func run(term uint64, began, ended int, planned bool) Run {
	r := Run{Host: "vm1", Term: term, Began: at(began)}
	if ended > 0 {
		r.End = End{Ended: at(ended), Measured: cluster.Exact, Planned: planned, Reason: "why"}
	}
	return r
}

// review formats the periods up to second 1000 as began-ended/planned, and their total.
func review(l Ledger, since int, failures ...Outage) (text string) {
	periods, sum := l.Review(failures, at(since), at(1000))
	for _, p := range periods {
		text += fmt.Sprintf("%d-%d/%.0f ", p.Began.Unix(), p.Ended.Unix(), p.Planned.Seconds())
	}
	return fmt.Sprintf("%s= %.0f+%.0f", text, sum.Planned.Seconds(), sum.Unplanned.Seconds())
}

func TestReviewCountsAllTimeBetweenRuns(t *testing.T) {
	l := Ledger{Runs: []Run{run(1, 1, 10, true), run(4, 70, 100, false), run(5, 105, 200, true), run(6, 200, 900, true)}}
	for want, got := range map[string]string{
		"10-70/60 100-105/0 900-1000/100 = 160+5":  review(l, 0),
		"10-70/60 100-105/0 900-1000/100 = 130+5":  review(l, 40),
		"900-1000/100 = 100+0":                     review(l, 105),
		"10-70/20 100-105/0 900-1000/100 = 110+45": review(l, 20, Outage{Began: at(30), Term: 3}),
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestLedgerTakesAnEndOnlyFromTheClockThatBeginsTheNextRun(t *testing.T) {
	l := Ledger{Runs: []Run{run(2, 1, 0, false), run(4, 70, 0, false)}}
	l = l.WithEstimate(l.Runs[0], End{Ended: at(50), Measured: cluster.AtMost})
	for name, test := range map[string]struct {
		report Run
		leader uint64
		want   string
	}{
		"that clock":             {run(2, 1, 60, true), 4, "60-70/10 = 10+0"},
		"another clock":          {run(2, 6, 65, true), 5, "50-70/0 = 0+20"},
		"a clock that has stood": {run(2, 1, 80, true), 4, "50-70/0 = 0+20"},
		"a late beginning":       {run(2, 1, 0, false), 4, "50-70/0 = 0+20"},
		"a missing run":          {run(3, 55, 65, true), 5, "50-55/0 65-70/5 = 5+5"},
		"a run in the totals":    {run(1, 0, 1, true), 4, "50-70/0 = 0+20"},
	} {
		if next, _ := l.With(test.report, test.leader); review(next, 0) != test.want {
			t.Errorf("%s: %s", name, review(next, 0))
		}
	}
}

func TestLedgerTakesNoEndFromAnotherRunOfTheSameTerm(t *testing.T) {
	report := run(2, 40, 60, false)
	report.ID = 40
	for name, test := range map[string]struct {
		stored Run
		taken  bool
	}{
		"the same run":  {Run{Term: 2, ID: 40}, true},
		"another run":   {Run{Term: 2, ID: 1}, false},
		"a derived run": {Run{Term: 2, Derived: true}, true},
	} {
		if l, _ := (Ledger{Runs: []Run{test.stored}}).With(report, 3); l.Last().Over() != test.taken {
			t.Errorf("%s: %+v", name, l.Last())
		}
	}
}

func TestLedgerKeepsItsTotalWhenItDropsPeriods(t *testing.T) {
	for _, reason := range []string{"why", strings.Repeat("<", 300)} {
		var l Ledger
		for i := range 500 { // one a day
			r := run(uint64(i+1), i*86400+5, (i+1)*86400, i%2 == 0)
			r.Reason = reason
			l.Runs = append(l.Runs, r)
			if i == 399 || i == 499 {
				text := l.Encode(nil)
				l = Ledger{}
				if quoted, _ := json.Marshal(string(text)); json.Unmarshal(text, &l) != nil || len(quoted) > maxSize {
					t.Fatalf("%d bytes", len(quoted))
				}
			}
			if periods, sum := l.Review(nil, at(0), r.Ended.Add(5*s)); i == 399 && (len(periods) > maxRuns || sum != Total{1000 * s, 1000 * s, 5 * s}) {
				t.Errorf("%d periods, %+v", len(periods), sum)
			}
		}
		if len(l.Days) != maxDays {
			t.Errorf("%d days", len(l.Days))
		}
	}
}

func TestStoredHistoryWithoutALedgerKeepsItsDowntime(t *testing.T) {
	history := cluster.Record{Days: []cluster.Day{{Date: "1970-01-01", Unheld: 7 * s, Asked: 3 * s}}, Changes: cluster.History{
		{Time: at(1), To: "vm1", Term: 1},
		{Time: at(20), From: "vm1", To: "vm2", Term: 2, Asked: true, Measured: cluster.Exact, Stopping: 3 * s, Unheld: s, Started: 2 * s},
		{Time: at(50), From: "vm2", To: "vm2", Term: 2, Again: true, Measured: cluster.Exact, Unheld: 10 * s},
		{Time: at(90), From: "vm2", To: "vm3", Term: 3}, // it never held
		{Time: at(99), From: "vm3", To: "vm1", Term: 4, Measured: cluster.AtMost, Unheld: 19 * s},
		{Time: at(200), From: "vm1", To: "vm2", Term: 5, Measured: cluster.AtMost, Unheld: s, Tracked: true},
	}}
	l, failure := Ledger{}.WithHistory(history), Outage{Began: at(60), Ended: at(70), Term: 2}
	const want = "16-22/6 40-50/0 60-70/0 80-99/0 = 9+43"
	if got, again := review(l, 0, failure), review(l.WithHistory(history), 0, failure); got != want || again != want {
		t.Errorf("got %s, then %s", got, again)
	}
}

func TestLedgerAsSeenAddsWhatNobodyCanRecord(t *testing.T) {
	serving, ended := Ledger{Runs: []Run{run(1, 1, 0, false)}}, Ledger{Runs: []Run{run(1, 1, 10, false)}}
	holder := func(h cluster.Holding) cluster.Status {
		h.Held, h.Term, h.For = true, 2, 980*s
		return cluster.Status{Leader: cluster.Member{ID: "2"}, Holding: &h}
	}
	for want, l := range map[string]Ledger{
		"700-1000/0 = 0+300": serving.AsSeen(cluster.Status{Unheld: 300 * s}, at(1000)),
		"= 0+0":              serving.AsSeen(holder(cluster.Holding{}), at(1000)),
		"10-20/0 = 0+10":     ended.AsSeen(holder(cluster.Holding{}), at(1000)),
		"10-1000/0 = 0+990":  ended.AsSeen(holder(cluster.Holding{Starting: s}), at(1000)),
	} {
		if got := review(l, 0); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestLedgerKeepsItsStoredForm(t *testing.T) {
	r := run(3, 1, 2, true)
	r.Number, r.Derived = 1, true
	const want = `{"runs":[{"host":"vm1","term":3,"number":1,"began":"1970-01-01T00:00:01Z","legacy":true,"ended":"1970-01-01T00:00:02Z",` +
		`"measured":"exact","planned":true,"reason":"why"}],"days":[{"date":"1970-01-01","p":1,"u":2,"l":3}]}`
	if got := (Ledger{[]Run{r}, []Day{{"1970-01-01", Total{1, 2, 3}}}}).Encode(nil); string(got) != want {
		t.Errorf("got %s", got)
	}
}

func TestLedgerTakesALateEndInPlaceOfAnEstimateIfTheClocksAgree(t *testing.T) {
	estimated := run(1, 10, 200, true)
	estimated.Measured = cluster.AtMost
	l := Ledger{Runs: []Run{estimated, run(2, 206, 0, false)}}
	for name, c := range map[string]struct {
		late Run
		want string
	}{
		"the same clock":                {run(1, 10, 195, false), "195-206/0 = 0+11"},
		"another clock now":             {run(1, 5, 190, false), "200-206/6 = 6+0"},
		"another clock at the estimate": {run(1, 10, 100, false), "200-206/6 = 6+0"},
	} {
		if next, _ := l.With(c.late, 3); review(next, 0) != c.want {
			t.Errorf("%s: got %s, want %s", name, review(next, 0), c.want)
		}
	}
}
