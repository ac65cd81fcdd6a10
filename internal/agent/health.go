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

	// Unrelieved says that a search has found no successor since the checks began to fail.
	Unrelieved bool `json:"-"`
}

// ignoreLinks makes the host healthy if only link checks fail.
func (h *Health) ignoreLinks() { h.Healthy = h.Healthy || h.OnlyLinks }

// noteNoSuccessor records that no other host can take over.
func (h *Health) noteNoSuccessor() { h.Unrelieved = !h.Healthy }

// noteHealth records a health result. The first result, and every change
// between healthy and unhealthy, restarts the search for a successor.
func (d *decision) noteHealth(e HealthChanged) {
	if !d.Health.Known || d.Health.Healthy != e.Healthy || (d.Health.Excluded == "") != (e.Excluded == "") {
		d.Search.restart()
	}
	unrelieved := d.Health.Unrelieved && !e.Healthy
	d.Health = Health{Known: true, Healthy: e.Healthy, Reason: e.Reason, Checks: e.Checks, Excluded: e.Excluded, OnlyLinks: e.OnlyLinks}
	d.Health.Unrelieved = unrelieved
	d.noteService(e.Service)
}
