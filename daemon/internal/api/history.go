package api

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/daemon/internal/convert"
	"github.com/vipd/vipd/election/cluster"
)

// History returns the recorded changes of holder.
func (g *Group) History(ctx context.Context, window time.Duration) (control.History, error) {
	s := g.Node.StatusOfAll(ctx)
	if s.Cluster == "" || s.Removed {
		return control.History{}, convert.WithExitCode(s.NoLeader())
	}
	var since time.Time
	if window > 0 {
		since = time.Now().Add(-window)
	}
	r := g.Node.Holders.Review(since)
	h := control.History{Time: time.Now(), Availability: availability(s, r), Changes: convert.History(r.Changes)}
	h.Outages = g.outages(r, &h.Availability)
	g.redactor().Changes(h.Changes)
	for _, d := range slices.Backward(r.Days) {
		h.Days = append(h.Days, convert.Day(d))
	}
	return h, nil
}

// availability computes the share of r's period in which some member held. s is
// this host's status. If no holder is known now, the time since the last one is
// excluded, because unreachable members may have a holder.
func availability(s cluster.Status, r cluster.Record) control.Availability {
	until := time.Now()
	if _, holds := s.Holder(); !holds {
		until = until.Add(-s.Unheld)
	}
	return control.Available(r.Since, until, convert.Sum(r.Sum))
}
