package api

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
)

// review returns the availability in the period of r, with the downtime and the failures of the service that reach
// into it, newest first. All views take their figures from here. s is this host's status.
func (g *GroupServer) review(s cluster.Status, r cluster.Record, now time.Time) (h control.History) {
	failures := g.Node.Holders.Outages()
	redact := g.redactor()
	periods, sum := g.Node.Tenures.Ledger().AsSeen(s, now).Review(failures, r.Since, now)
	h.Availability = control.Available(r.Since, heldUntil(s, now), publicSum(r.Sum)).
		WithDowntime(now, control.Millis(sum.Planned), control.Millis(sum.Unplanned), control.Millis(sum.Longest))
	for _, p := range slices.Backward(periods) {
		redact.Texts(&p.Reason, &p.Failure)
		h.Downtime = append(h.Downtime, control.Downtime{
			Time: p.Began, Lasted: control.Millis(p.Ended.Sub(p.Began)), Planned: control.Millis(p.Planned), Open: p.Open,
			Measured: string(p.Measured), Host: p.Host, Reason: p.Reason, Failure: p.Failure, FromTerm: p.After, ToTerm: p.Term,
		})
	}
	for _, o := range slices.Backward(failures) {
		ended := cmp.Or(o.Ended, now)
		if ended.Before(r.Since) {
			break
		}
		redact.Texts(&o.Reason)
		h.Outages = append(h.Outages, control.Outage{
			Time: o.Began, Lasted: control.Millis(max(0, ended.Sub(o.Began))), Open: o.Ended.IsZero(), Host: o.Host, Reason: o.Reason,
		})
	}
	return h
}

// heldUntil returns when this host last knew of a holder.
func heldUntil(s cluster.Status, now time.Time) time.Time {
	if _, holds := s.Holder(); !holds {
		return now.Add(-s.Unheld)
	}
	return now
}

// totalDowntime is [control.Scrape.TotalDowntime]. It counts only what is recorded, since a host that is merely cut off would
// take that for downtime, and have to take it back.
func (g *GroupServer) totalDowntime() *time.Duration {
	ledger := g.Node.Tenures.Ledger()
	if len(ledger.Runs) == 0 {
		return nil
	}
	_, sum := ledger.Review(g.Node.Holders.Outages(), time.Time{}, time.Now())
	return new(sum.Planned + sum.Unplanned)
}

// History returns the downtime and the changes of holder.
func (g *GroupServer) History(ctx context.Context, window time.Duration) (control.History, error) {
	s := g.Node.StatusOfAll(ctx)
	if s.Cluster == "" || s.Removed {
		return control.History{}, feature.WithExitCode(s.NoLeader())
	}
	var since time.Time
	if window > 0 {
		since = time.Now().Add(-window)
	}
	r := g.Node.Holders.Review(since)
	now := time.Now()
	h := g.review(s, r, now)
	h.Time = now
	h.Changes = publicHistory(r.Changes)
	g.redactor().Changes(h.Changes)
	for _, d := range slices.Backward(r.Days) {
		h.Days = append(h.Days, publicDay(d))
	}
	return h, nil
}
