package api

import (
	"cmp"
	"slices"
	"time"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/outage"
)

// outages returns the service's outages that reach into the period of r, newest first, and adds its downtime to totals.
// That includes the time between a stop and the next start at each change of holder.
func (g *Group) outages(r cluster.Record, totals *control.Availability) (all []control.Outage) {
	var periods []outage.Period
	for _, o := range slices.Backward(g.Node.Holders.Outages()) {
		p := outage.Period{From: o.Began, To: cmp.Or(o.Ended, time.Now())}
		if p.To.Before(r.Since) {
			break
		}
		g.redactor().Texts(&o.Reason)
		periods = append(periods, p)
		all = append(all, control.Outage{Time: o.Began, Lasted: control.Millis(max(0, p.To.Sub(p.From))), Open: o.Ended.IsZero(), Host: o.Host, Reason: o.Reason})
	}
	for _, c := range r.Changes {
		if c.Started > 0 && c.From != "" {
			periods = append(periods, outage.Period{From: c.Time.Add(-c.Unheld - c.Stopping), To: c.Time.Add(c.Started)})
		}
	}
	total, longest := outage.Total(periods, r.Since)
	totals.ServiceDown, totals.ServiceLongest = control.Millis(total), control.Millis(longest)
	return all
}
