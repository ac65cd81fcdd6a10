package api

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
)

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
