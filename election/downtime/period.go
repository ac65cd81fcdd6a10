package downtime

import (
	"cmp"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// Period is an uninterrupted time without service.
type Period struct {
	Began, Ended time.Time
	Open         bool // it lasts, and Ended is the present
	Measured     cluster.Accuracy
	Planned      time.Duration // its first part, up to any failure
	Host, Reason string        // who served before, and why that ended
	Failure      string        // what then failed on a holder, if anything
	After, Term  uint64        // the terms of the runs before and after it; Term is 0 while it lasts
}

// Total is the sum of periods. Its JSON is stored.
type Total struct {
	Planned   time.Duration `json:"p,omitempty"`
	Unplanned time.Duration `json:"u,omitempty"`
	Longest   time.Duration `json:"l,omitempty"`
}

func (t Total) plus(o Total) Total {
	return Total{t.Planned + o.Planned, t.Unplanned + o.Unplanned, max(t.Longest, o.Longest)}
}

// total returns the part of p after since.
func (p Period) total(since time.Time) Total {
	whole := p.Ended.Sub(p.Began)
	part := min(whole, max(0, p.Ended.Sub(since)))
	unplanned := min(part, whole-p.Planned)
	return Total{Planned: part - unplanned, Unplanned: unplanned, Longest: part}
}

// Review returns the periods that reach into the time from since to now, the oldest first, and the downtime in that
// time. A day that is reduced to totals counts entirely or not at all.
func (l Ledger) Review(failures []Outage, since, now time.Time) (periods []Period, sum Total) {
	for i := range l.Runs {
		for _, p := range l.periodsAfter(i, failures, now) {
			if p.Open || p.Ended.After(since) {
				periods = append(periods, p)
				sum = sum.plus(p.total(since))
			}
		}
	}
	for _, d := range l.Days {
		if d.Date >= since.UTC().Format(time.DateOnly) {
			sum = sum.plus(d.Total)
		}
	}
	return periods, sum
}

// periodsAfter returns the downtime from the beginning of a run to that of the next.
func (l Ledger) periodsAfter(i int, failures []Outage, now time.Time) (periods []Period) {
	r := l.Runs[i]
	p := Period{Began: r.Ended, Ended: now, Open: true, Measured: r.Measured, Host: r.Host, Reason: r.Reason, After: r.Term}
	if i+1 < len(l.Runs) {
		p.Ended = l.Runs[i+1].Began
		p.Open = false
		p.Term = l.Runs[i+1].Term
	}
	if r.Derived {
		periods = derivedFailures(r, failures, cmp.Or(r.Ended, p.Ended), now)
	}
	if !r.Over() || (!p.Open && !p.Ended.After(p.Began)) {
		return periods
	}
	if p.Ended.Before(p.Began) { // the clocks differ
		p.Began = p.Ended
	}
	if r.Planned {
		p.Planned = p.Ended.Sub(p.Began)
	}
	during := func(o Outage) bool {
		return o.Term >= r.Term && o.Began.Before(p.Ended) && o.Began.Sub(p.Began) > -agreement
	}
	if at := slices.IndexFunc(failures, during); at >= 0 {
		p.Planned = min(p.Planned, max(0, failures[at].Began.Sub(p.Began)))
		if o := failures[at]; o.Reason != r.Reason || o.Host != r.Host {
			p.Failure = "on " + o.Host + ": " + o.Reason
		}
	}
	return append(periods, p)
}

// derivedFailures returns the parts of a derived run, which lasts until end, in which the service had failed.
func derivedFailures(r Run, failures []Outage, end, now time.Time) (periods []Period) {
	for _, o := range failures {
		p := Period{Began: o.Began, Ended: cmp.Or(o.Ended, end), Measured: cluster.Exact, Host: o.Host, Reason: o.Reason, After: r.Term}
		if p.Began.Before(r.Began) {
			p.Began = r.Began
		}
		if p.Ended.After(end) {
			p.Ended = end
		}
		p.Open = p.Ended.Equal(now)
		if !p.Open {
			p.Term = r.Term
		}
		if o.Term >= r.Term && p.Ended.After(p.Began) {
			periods = append(periods, p)
		}
	}
	return periods
}

// AsSeen returns the ledger with what a host's status tells beyond it. Nobody can record the end of a run without a
// quorum, nor the beginning of one while the disks are full.
func (l Ledger) AsSeen(s cluster.Status, now time.Time) Ledger {
	last := l.Last()
	holder, holds := s.Holder()
	h := s.Holding
	serves := holds && h.Starting == 0 && h.Failure == "" && h.Service != cluster.ServiceDown && !h.Unserved
	switch {
	case len(l.Runs) == 0:
	case !holds && !s.Unanswered():
		end := End{Ended: now.Add(-s.Unheld), Measured: cluster.AtMost, Reason: "this host knows of no holder"}
		if end.Ended.Before(last.Began) {
			end.Ended = last.Began
		}
		return l.WithEstimate(last, end)
	case serves && last.Over() && h.Term > last.Term:
		l.Runs = append(slices.Clone(l.Runs), Run{Host: holder.Name, Term: h.Term, Began: now.Add(-h.For)})
	}
	return l
}
