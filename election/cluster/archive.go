package cluster

import (
	"slices"
	"strings"
	"time"
)

// Size limits of a [Past]. They keep it under 200 KB in a snapshot, and at
// about 60 KB with typical reasons.
const (
	pastChanges = 300
	pastDays    = 400
	pastText    = 100 // characters of a reason
)

// Past archives the changes of holder that have dropped out of the history.
// When it is full, the changes of the busiest day are aggregated, so that an
// hour of flapping does not evict the rest of the year.
type Past struct {
	Changes History `json:"changes,omitempty"` // the oldest first
	Days    []Day   `json:"days,omitempty"`    // the earliest first
}

// Day aggregates one day's changes of holder.
type Day struct {
	Date string `json:"date"` // "2026-12-23", in UTC, by the clocks of the new holders
	Sum
}

func dateOf(c Change) string { return c.Time.UTC().Format(time.DateOnly) }

// appendHistory appends c to the history and moves any overflow to the archive.
func (s State) appendHistory(c Change) State {
	all := append(slices.Clone(s.History), c)
	s.History = lastOf(all, historySize)
	for _, old := range all[:len(all)-len(s.History)] {
		s.Past = s.Past.plus(old)
	}
	return s
}

func (p Past) plus(c Change) Past {
	c.Reason = shorten(c.Reason, pastText)
	c.Lost = shorten(c.Lost, pastText)
	p.Changes = append(slices.Clone(p.Changes), c)
	if len(p.Changes) > pastChanges {
		return p.aggregate(p.busiest())
	}
	return p
}

// busiest returns the date with the most changes. A tie goes to the date of the
// oldest change.
func (p Past) busiest() (date string) {
	count := make(map[string]int)
	for _, c := range p.Changes {
		count[dateOf(c)]++
	}
	for _, c := range p.Changes {
		if d := dateOf(c); count[d] > count[date] {
			date = d
		}
	}
	return date
}

// aggregate replaces a date's changes with their aggregate.
func (p Past) aggregate(date string) Past {
	p.Days = slices.Clone(p.Days)
	i, found := slices.BinarySearchFunc(p.Days, date, func(d Day, date string) int { return strings.Compare(d.Date, date) })
	if !found {
		p.Days = slices.Insert(p.Days, i, Day{Date: date})
	}
	p.Changes = slices.DeleteFunc(slices.Clone(p.Changes), func(c Change) bool {
		if dateOf(c) != date {
			return false
		}
		p.Days[i].Sum = p.Days[i].plus(c.sum())
		return true
	})
	p.Days = lastOf(p.Days, pastDays)
	return p
}
