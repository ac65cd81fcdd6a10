package daemon

import "github.com/vipd/vipd/internal/daemon/spread"

func (h *host) newSpreader() *spread.Spreader {
	var configured []string
	for _, part := range h.cfg.settings().All() {
		if part.Spread && part.HasVIP() {
			configured = append(configured, part.Group)
		}
	}
	return spread.New(h.spreadGroups, configured, h.node.Status().Cluster != "", h.cfg.Log)
}

func (h *host) spreadGroups() (all []spread.Local) {
	for _, g := range h.all() {
		c := g.cfg.settings()
		all = append(all, spread.Local{Name: g.name, Node: g.node, Spread: c.Spread && c.HasVIP(), PreemptDelay: c.PreemptDelay, Take: g.node.Mover.Preempt})
	}
	return all
}
