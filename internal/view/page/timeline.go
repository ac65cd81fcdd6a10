package page

import (
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

// lane shows when a member served, or when none did.
type lane struct {
	Name string
	Bars []bar
}

// bar is a period, in percent of the timeline.
type bar struct {
	At, Length float64
	Tip        string
	Mood       string // warn for planned downtime, bad for unplanned
}

// thinnest keeps a short downtime visible, in percent.
const thinnest = 0.3

// interval is a time from and to.
type interval struct{ from, to time.Time }

// axis is the time that the timeline covers.
type axis interval

// bar returns the part of i that is on the axis.
func (a axis) bar(i interval, tip string) (b bar, visible bool) {
	percent := func(t time.Time) float64 {
		return min(100, max(0, 100*t.Sub(a.from).Seconds()/a.to.Sub(a.from).Seconds()))
	}
	b = bar{At: percent(i.from), Length: percent(i.to) - percent(i.from), Tip: tip}
	return b, b.Length > 0
}

// timeline returns who served when and the downtime in between, and the time at which that begins. It covers the time of
// the total in [control.Status.Availability], and advances once a minute.
func timeline(s control.Status) (lanes []lane, began string) {
	if len(s.History) == 0 {
		return nil, ""
	}
	end := s.Time.Truncate(time.Minute).Add(time.Minute)
	a := axis{s.History[len(s.History)-1].Time, end}
	if s.Availability != nil && !s.Availability.Since.IsZero() {
		a.from = s.Availability.Since
	}
	if !a.from.Before(end) { // the clocks differ
		a.from = end.Add(-time.Minute)
	}
	down, gaps := downtimeLane(s, a)
	if len(down.Bars) > 0 {
		lanes = append(lanes, down)
	}
	for _, m := range s.Cluster.Members {
		if !m.Witness {
			lanes = append(lanes, lane{Name: display.Plain(m.Name)})
		}
	}
	until := end
	for i, c := range s.History {
		if i == 0 && s.Holder != nil && s.Holder.Name != c.To { // the history lags
			until = c.Time
		} else if i == 0 && s.Holder == nil && s.Availability != nil && !isDown(s) { // the bar ends at the last contact
			until = s.Availability.Until.Truncate(time.Second)
		}
		tip := fmt.Sprintf("%s held from %s on: %s", name(c.To), display.Clock(c.Time, s.Time), display.Plain(c.Reason))
		for _, served := range without(interval{c.Time, until}, gaps) {
			if b, visible := a.bar(served, tip); visible && c.To != "" {
				lanes = withBar(lanes, name(c.To), b)
			}
		}
		until = c.Time
	}
	return lanes, display.Clock(a.from, s.Time)
}

// isDown reports whether a downtime lasts.
func isDown(s control.Status) bool { return len(s.Downtime) > 0 && s.Downtime[0].Open }

// downtimeLane returns the lane of the downtime, and its periods, the oldest first.
func downtimeLane(s control.Status, a axis) (down lane, gaps []interval) {
	down.Name = "downtime"
	for _, d := range slices.Backward(s.Downtime) {
		whole := interval{d.Time, d.Time.Add(d.Lasted.Duration())}
		failed := d.Time.Add(d.Planned.Duration())
		if d.Open { // nothing may depend on the exact present
			whole = interval{d.Time.Truncate(time.Second), a.to}
			failed = whole.from.Add(d.Planned.Duration())
			if d.Planned == d.Lasted {
				failed = a.to
			}
		}
		gaps = append(gaps, whole)
		add := func(part interval, mood string) {
			if b, visible := a.bar(part, "down from "+display.Clock(d.Time, s.Time)+" on: "+display.Plain(d.Why())); visible {
				b.Length = max(thinnest, b.Length)
				b.Mood = mood
				down.Bars = append(down.Bars, b)
			}
		}
		add(interval{whole.from, failed}, "warn")
		add(interval{failed, whole.to}, "bad")
	}
	return down, gaps
}

// without returns the parts of i outside of the gaps, which are in order.
func without(i interval, gaps []interval) (parts []interval) {
	for _, gap := range gaps {
		if gap.to.After(i.from) && gap.from.Before(i.to) {
			parts = append(parts, interval{i.from, gap.from})
			i.from = gap.to
		}
	}
	return append(parts, i)
}

// withBar adds a bar to the lane of a member. A member that was removed gets a lane too.
func withBar(lanes []lane, member string, b bar) []lane {
	i := slices.IndexFunc(lanes, func(l lane) bool { return l.Name == member })
	if i < 0 {
		i = len(lanes)
		lanes = append(lanes, lane{Name: member})
	}
	lanes[i].Bars = append(lanes[i].Bars, b)
	return lanes
}
