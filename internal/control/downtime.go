package control

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/vipd/vipd/internal/display"
)

// Downtime is an uninterrupted period without service: no host had the VIPs and a service that was up.
type Downtime struct {
	Time    time.Time `json:"time"` // when it began
	Lasted  Millis    `json:"lasted_ms"`
	Planned Millis    `json:"planned_ms"` // the part of Lasted that was planned, which comes first
	Open    bool      `json:"open"`       // it has not ended yet
	// Measured is the accuracy of Lasted, as in [Change].
	Measured string `json:"measured"`
	Host     string `json:"host"`              // which served before
	Reason   string `json:"reason"`            // why that ended
	Failure  string `json:"failure,omitempty"` // what then failed on a holder
	// FromTerm is the term in which Host served, and ToTerm the one in which the service was up again, or 0.
	FromTerm uint64 `json:"from_term"`
	ToTerm   uint64 `json:"to_term"`
}

// ServiceAvailability splits [Availability.ServiceDown], and relates it to the time from [Availability.Since] to now.
type ServiceAvailability struct {
	Ratio     float64 `json:"ratio"` // from 0 to 1
	Planned   Millis  `json:"planned_ms"`
	Unplanned Millis  `json:"unplanned_ms"`
}

// WithDowntime returns a with the service's downtime from a.Since to now.
func (a Availability) WithDowntime(now time.Time, planned, unplanned, longest Millis) Availability {
	a.ServiceDown = planned + unplanned
	a.ServiceLongest = longest
	a.Service = ServiceAvailability{Ratio: 1, Planned: planned, Unplanned: unplanned}
	if window := now.Sub(a.Since); window > 0 {
		a.Service.Ratio = max(0, 1-a.ServiceDown.Duration().Seconds()/window.Seconds())
	}
	return a
}

// DowntimeText gives the downtime in one line.
func (a Availability) DowntimeText(now time.Time) string {
	since := " since " + display.Clock(a.Since, now)
	if a.ServiceDown == 0 {
		return "no downtime" + since
	}
	return fmt.Sprintf("%s of downtime%s (%s planned, %s unplanned); %s %% available",
		a.ServiceDown.Text(), since, a.Service.Planned.Text(), a.Service.Unplanned.Text(), percent(a.Service.Ratio))
}

func percent(ratio float64) string {
	return strconv.FormatFloat(math.Floor(ratio*1e6)/1e4, 'f', -1, 64)
}

// Text formats d like [display.Span], but keeps the next smaller unit, so that parts add up to their sum.
func (d Millis) Text() string {
	switch t := d.Duration(); {
	case t >= time.Minute && t < time.Hour:
		return fmt.Sprintf("%d min %d s", int(t.Minutes()), int(t.Seconds())%60)
	case t >= time.Hour:
		return fmt.Sprintf("%d h %d min", int(t.Hours()), int(t.Minutes())%60)
	}
	return display.Span(d.Duration())
}

// Text says how long the period has lasted, and how accurate that is.
func (d Downtime) Text() string {
	text := d.Lasted.Text()
	if d.Measured != "exact" && d.Measured != "" {
		text = d.Measured + " " + text
	}
	if d.Open {
		text += " so far"
	}
	return text
}

// Kind says whether the period was planned.
func (d Downtime) Kind() string {
	if d.Planned == 0 {
		return "unplanned"
	}
	if d.Planned == d.Lasted {
		return "planned"
	}
	return "unplanned after " + d.Planned.Text()
}

// Why gives the cause of the period, and of a failure that prolonged it.
func (d Downtime) Why() string {
	if d.Failure == "" {
		return d.Reason
	}
	return d.Reason + "; then " + d.Failure
}

// DowntimeAt returns the period in which a change of holder took place, or nil if s lists none. A change without a
// new holder stands for the present.
func (s Status) DowntimeAt(c Change) *Downtime {
	var found *Downtime
	distance := func(d *Downtime) time.Duration {
		return max(d.Time.Sub(c.Time), c.Time.Sub(d.Time)-d.Lasted.Duration())
	}
	for _, d := range s.Downtime {
		from := d.FromTerm < c.Term
		to := d.Open || c.Term <= d.ToTerm
		if c.To == "" {
			from = true
			to = d.Open
		} else if c.Again && !c.Asked { // a term may have several
			from = d.FromTerm <= c.Term && distance(&d) < time.Second
		}
		if from && to && (found == nil || distance(&d) < distance(found)) {
			found = &d
		}
	}
	return found
}
