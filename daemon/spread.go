package daemon

import "github.com/vipd/vipd/daemon/internal/spreader"

func (h *host) newSpreader() *spreader.Spreader {
	var configured []string
	for _, part := range h.cfg.settings().All() {
		if part.Spread && part.HasVIP() {
			configured = append(configured, part.Group)
		}
	}
	return spreader.New(h.spreadGroups, configured, h.node.Status().Cluster != "", h.cfg.Log)
}

func (h *host) spreadGroups() (all []spreader.Local) {
	for _, g := range h.all() {
		c := g.cfg.settings()
		all = append(all, spreader.Local{Name: g.name, Node: g.node, Spread: c.Spread && c.HasVIP(), PreemptDelay: c.PreemptDelay, Take: g.node.Mover.Preempt})
	}
	return all
}
