package agent

import "github.com/vipd/vipd/election/cluster"

// Health is the latest result of the health checks.
type Health struct {
	Known     bool            `json:"Known"` // every check has reported a result
	Healthy   bool            `json:"Healthy"`
	Reason    string          `json:"Reason"`    // why the host is not healthy
	Checks    []cluster.Check `json:"Checks"`    // the result of each check
	Excluded  string          `json:"Excluded"`  // why an exclusive check fails; empty if none does
	OnlyLinks bool            `json:"OnlyLinks"` // nothing but link checks makes the host unhealthy
	Drill     bool            `json:"-"`         // nothing but a drill does
}

// ignoreLinks makes the host healthy if only link checks fail.
func (h *Health) ignoreLinks() { h.Healthy = h.Healthy || h.OnlyLinks }

// fails reports whether a check has found a fault. On the holder that is downtime, however long the VIPs stay.
func (h Health) fails() bool { return h.Known && !h.Healthy && !h.Drill }

// noteHealth records a health result. The first result, and every change
// between healthy and unhealthy, restarts the search for a successor.
func (d *decision) noteHealth(e HealthChanged) {
	if !d.Health.Known || d.Health.Healthy != e.Healthy || (d.Health.Excluded == "") != (e.Excluded == "") {
		d.Search.restart()
	}
	d.Health = Health{Known: true, Healthy: e.Healthy, Reason: e.Reason, Checks: e.Checks, Excluded: e.Excluded, OnlyLinks: e.OnlyLinks, Drill: e.Drill}
	d.noteService(e.Service)
}
