package downtime

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// This file computes a group's one figure for downtime. The holders record when they served, and all time
// between two such runs is downtime, whatever its cause.

// Run is a time in which one host had the VIPs and its service was up. Its JSON is stored.
type Run struct {
	Host    string    `json:"host"`
	Term    uint64    `json:"term"`
	Number  int       `json:"number,omitempty"` // of the runs in that term
	ID      int64     `json:"id,omitempty"`     // tells runs apart if restored hosts have used a term again
	Began   time.Time `json:"began"`            // by the clock of the leader that has recorded it, like Ended
	Derived bool      `json:"legacy,omitempty"` // from a change of holder that is not [cluster.Change.Tracked]
	End
}

// End says when and why a run has ended. It is zero while the run lasts.
type End struct {
	Ended    time.Time        `json:"ended,omitzero"`
	Measured cluster.Accuracy `json:"measured,omitempty"`
	Planned  bool             `json:"planned,omitempty"`
	Reason   string           `json:"reason,omitempty"`
}

// Over reports whether the run has ended.
func (e End) Over() bool { return !e.Ended.IsZero() }

func compare(a, b Run) int { return cmp.Or(cmp.Compare(a.Term, b.Term), a.Number-b.Number) }

// Ledger has the recent runs of a group, and totals of the downtime before them. Its JSON is stored. Methods return
// changed copies.
type Ledger struct {
	Runs []Run `json:"runs"`           // the oldest first
	Days []Day `json:"days,omitempty"` // the earliest first
}

// Day is the total of the periods that ended on one day and are no longer listed.
type Day struct {
	Date string `json:"date"` // in UTC
	Total
}

// Last returns the newest run, or the zero Run.
func (l Ledger) Last() Run {
	if len(l.Runs) == 0 {
		return Run{}
	}
	return l.Runs[len(l.Runs)-1]
}

// Wants reports whether a host's own account of a run may be news to the leader of term.
//
// A period is the difference between two times, so both should come from one clock. The end of a run is therefore
// taken from each leader up to the one that begins the next run. A later one may only replace an estimate.
func (l Ledger) Wants(r Run, term uint64) bool {
	i, known := slices.BinarySearchFunc(l.Runs, r, compare)
	if !known {
		return i > 0 || len(l.Runs) == 0 // otherwise it is in the totals
	}
	same := r.ID == l.Runs[i].ID || l.Runs[i].Derived
	return same && r.Over() && (!l.isLate(i, term) || l.Runs[i].Measured != cluster.Exact)
}

// isLate reports whether another leader than that of term has begun the run after the one with index i.
func (l Ledger) isLate(i int, term uint64) bool { return i+1 < len(l.Runs) && l.Runs[i+1].Term != term }

// estimateError is the most by which an estimate is taken to be late. A greater difference is blamed on the clocks. It can
// be early by any time, since a host of a pair serves without its peer.
const estimateError = time.Minute

// agreement is the difference up to which two measurements count as the same.
const agreement = 100 * time.Millisecond

// With returns the ledger after a host's own account of a run, by the clock of the leader of term, and whether that
// differs.
func (l Ledger) With(r Run, term uint64) (Ledger, bool) {
	if !l.Wants(r, term) {
		return l, false
	}
	i, known := slices.BinarySearchFunc(l.Runs, r, compare)
	next := i
	if known {
		next++
	}
	if next < len(l.Runs) && (!r.Over() || r.Ended.Sub(l.Runs[next].Began) > agreement) {
		return l, false // the host's clock stood still
	}
	if known && l.isLate(i, term) && (r.Began.Sub(l.Runs[i].Began).Abs() > time.Second || l.Runs[i].Ended.Sub(r.Ended) > estimateError) {
		return l, false // the leaders' clocks differ
	}
	l.Runs = slices.Clone(l.Runs)
	if !known {
		l.Runs = slices.Insert(l.Runs, i, r)
		return l, true
	}
	old := l.Runs[i].End
	l.Runs[i].End = r.End
	return l, old.Measured != r.Measured || old.Ended.Sub(r.Ended).Abs() > agreement
}

// Lapsed returns the oldest run before term whose host has not reported its end.
func (l Ledger) Lapsed(term uint64) (Run, bool) {
	i := slices.IndexFunc(l.Runs, func(r Run) bool { return !r.Over() && r.Term < term })
	if i < 0 {
		return Run{}, false
	}
	return l.Runs[i], true
}

// WithEstimate returns the ledger with an end for a run that has none.
func (l Ledger) WithEstimate(r Run, e End) Ledger {
	if i, known := slices.BinarySearchFunc(l.Runs, r, compare); known && !l.Runs[i].Over() {
		l.Runs = slices.Clone(l.Runs)
		l.Runs[i].End = e
	}
	return l
}

// WithHistory adds the runs that follow from the untracked changes of holder, as in data without a ledger.
func (l Ledger) WithHistory(history cluster.Record) Ledger {
	if len(l.Runs) == 0 {
		for _, d := range history.Days {
			l = l.plus(d.Date, Total{Planned: d.Asked, Unplanned: d.Unheld - d.Asked, Longest: d.Longest})
		}
	}
	known := l.Last().Term
	l.Runs = slices.Clone(l.Runs)
	for _, c := range history.Changes {
		last := l.Last()
		held := c.From == "" || c.Measured != "" || c.Started > 0
		regainedInOtherTerm := c.Again && !c.Asked && c.Term != last.Term
		if c.Tracked || c.Term <= known || !held || regainedInOtherTerm {
			continue
		}
		if len(l.Runs) > 0 && !last.Over() {
			l.Runs[len(l.Runs)-1].End = EndBefore(c, c.Time.Add(-c.Unheld-c.Stopping), cmp.Or(c.Measured, cluster.AtLeast))
		}
		r := Run{Host: c.To, Term: c.Term, Began: c.Time.Add(c.Started), Derived: true}
		if c.Term == last.Term {
			r.Number = last.Number + 1
		}
		l.Runs = append(l.Runs, r)
	}
	return l
}

// EndBefore returns the end of a run of which only the next change of holder tells.
func EndBefore(c cluster.Change, at time.Time, measured cluster.Accuracy) End {
	return End{Ended: at, Measured: measured, Planned: c.Asked || c.Drill != "", Reason: c.Why()}
}

// Limits of a stored ledger.
const (
	maxRuns = 51
	maxDays = 400
	maxSize = 60 << 10 // bytes as a JSON string, which must fit into a log entry
)

// Encode returns the ledger's JSON, in which the oldest periods are reduced to totals.
func (l Ledger) Encode(failures []Outage) []byte {
	for {
		if len(l.Runs) <= maxRuns {
			text, _ := json.Marshal(l) // it has nothing that could fail
			if quoted, _ := json.Marshal(string(text)); len(quoted) <= maxSize || len(l.Runs) < 2 {
				return text
			}
		}
		for _, p := range l.periodsAfter(0, failures, time.Time{}) {
			l = l.plus(p.Ended.UTC().Format(time.DateOnly), p.total(time.Time{}))
		}
		l.Runs = l.Runs[1:]
	}
}

func (l Ledger) plus(date string, t Total) Ledger {
	l.Days = slices.Clone(l.Days)
	i, known := slices.BinarySearchFunc(l.Days, date, func(d Day, date string) int { return strings.Compare(d.Date, date) })
	if !known {
		l.Days = slices.Insert(l.Days, i, Day{Date: date})
	}
	l.Days[i].Total = l.Days[i].plus(t)
	l.Days = l.Days[max(0, len(l.Days)-maxDays):]
	return l
}
