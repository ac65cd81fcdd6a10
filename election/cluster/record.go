package cluster

import (
	"slices"
	"time"
)

// Sum aggregates changes of holder.
type Sum struct {
	Changes
	Unheld  time.Duration `json:"unheld,omitempty"`  // total downtime
	Longest time.Duration `json:"longest,omitempty"` // longest single downtime
	Asked   time.Duration `json:"asked,omitempty"`   // the part of Unheld due to changes that an operator requested
	Unknown int           `json:"unknown,omitempty"` // number of changes whose downtime was not measured
}

// sum returns the sum of a single change.
func (c Change) sum() Sum {
	s := Sum{Changes: c.cause(), Unheld: c.Unheld, Longest: c.Unheld}
	if c.Asked {
		s.Asked = c.Unheld
	}
	if c.Measured == "" && c.From != "" {
		s.Unknown = 1
	}
	return s
}

func (s Sum) plus(o Sum) Sum {
	return Sum{s.Changes.Plus(o.Changes), s.Unheld + o.Unheld, max(s.Longest, o.Longest), s.Asked + o.Asked, s.Unknown + o.Unknown}
}

// Record is the availability record: the known changes of holder since a given
// time.
type Record struct {
	Since   time.Time // the requested time, or that of the first known change if later
	Changes History   // the oldest first
	Days    []Day     // aggregates of the changes that are not in Changes, earliest first
	Sum               // total of Changes and Days
}

// Review returns the record since the given time, by the clocks of the new
// holders. An aggregated day is included entirely or not at all.
func (s State) Review(since time.Time) Record {
	r := Record{Since: since, Changes: slices.Concat(s.Past.Changes, s.History), Days: slices.Clone(s.Past.Days)}
	if first := r.begins(); first.After(since) {
		r.Since = first
	}
	r.Changes = slices.DeleteFunc(r.Changes, func(c Change) bool { return c.Time.Before(since) })
	r.Days = slices.DeleteFunc(r.Days, func(d Day) bool { return d.Date < since.UTC().Format(time.DateOnly) })
	for _, c := range r.Changes {
		if begun := c.Time.Sub(since); c.Unheld > begun {
			c.Unheld = begun // exclude the downtime before since
		}
		r.Sum = r.plus(c.sum())
	}
	for _, d := range r.Days {
		r.Sum = r.plus(d.Sum)
	}
	return r
}

// begins returns the time of the first change.
func (r Record) begins() (first time.Time) {
	if len(r.Changes) > 0 {
		first = r.Changes[0].Time
	}
	if len(r.Days) > 0 {
		if day, err := time.Parse(time.DateOnly, r.Days[0].Date); err == nil && day.Before(first) {
			first = day
		}
	}
	return first
}
