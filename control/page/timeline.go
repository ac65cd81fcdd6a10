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
	Bars []bar
}

// bar is a period in which a member held, in percent of the timeline.
type bar struct {
	At, Length float64
	Tip        string
}

// timeline returns who held when, starting at the oldest listed change, and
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
