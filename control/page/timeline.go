package page

import (
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/control"
)

// lane shows when a member held.
type lane struct {
	Name string
	Mood string // bad for the service's outages
	Bars []bar
}

// bar is a period in which a member held, in percent of the timeline.
type bar struct {
	At, Length float64
	Tip        string
}

// thinnest keeps a short outage visible, in percent.
const thinnest = 0.3

// timeline returns who held when and when the service had failed, starting at the oldest listed change, and
// that start time. It advances once a minute.
func timeline(s control.Status) (lanes []lane, began string) {
	if len(s.History) == 0 {
		return nil, ""
	}
	shown, end := s.History[:min(len(s.History), shownChanges)], s.Time.Truncate(time.Minute).Add(time.Minute)
	length := max(time.Minute, end.Sub(shown[len(shown)-1].Time))
	percent := func(d time.Duration) float64 { return 100 * d.Seconds() / length.Seconds() }
	for _, m := range s.Cluster.Members {
		if !m.Witness {
			lanes = append(lanes, lane{Name: control.Plain(m.Name)})
		}
	}
	until := end
	for i, c := range shown {
		if i == 0 && (s.Holder == nil || s.Holder.Name != c.To) { // the last holder's bar ends at the last contact
			until = c.Time
			if s.Holder == nil && s.Availability != nil {
				until = s.Availability.Until.Truncate(time.Second)
			}
		}
		if c.To != "" && until.After(c.Time) {
			lanes = withBar(lanes, name(c.To), bar{
				At: 100 - percent(end.Sub(c.Time)), Length: percent(until.Sub(c.Time)),
				Tip: fmt.Sprintf("%s held from %s on: %s", name(c.To), control.Clock(c.Time, s.Time), control.Plain(c.Reason)),
			})
		}
		until = c.Time
	}
	failures := lane{Name: "service down", Mood: "bad"}
	for _, o := range s.Outages {
		from, to := min(length, end.Sub(o.Time)), end.Sub(o.Time)-o.Lasted.Duration() // before the end
		if o.Open {
			to = 0
		}
		if to < length {
			failures.Bars = append(failures.Bars, bar{
				At: 100 - percent(from), Length: max(thinnest, percent(from-to)), Tip: "down from " + control.Clock(o.Time, s.Time) + " on: " + control.Plain(o.Reason),
			})
		}
	}
	if len(failures.Bars) > 0 {
		lanes = slices.Insert(lanes, 0, failures)
	}
	return lanes, control.Clock(end.Add(-length), s.Time)
}

// withBar adds a bar to the lane of a member. A member that was removed gets a lane too.
func withBar(lanes []lane, member string, b bar) []lane {
	i := slices.IndexFunc(lanes, func(l lane) bool { return l.Name == member })
	if i < 0 {
		i, lanes = len(lanes), append(lanes, lane{Name: member})
	}
	lanes[i].Bars = append(lanes[i].Bars, b)
	return lanes
}
