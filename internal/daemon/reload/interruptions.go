package reload

import (
	"fmt"
	"slices"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/placement"
)

// A reload stops items of services on the holder, which clients notice. This file names them for a dry run.

// interruptions returns a warning for each item that runs on this host, and that applying file would stop.
func (h *Reloader) interruptions(file *config.Config) (warnings []string) {
	for _, g := range h.Groups() {
		if !g.VIPs.Serves() {
			continue
		}
		now := g.VIPs.Active()
		next := file.In(g.Name)
		for _, item := range stoppedItems(now, next) {
			if fate := h.fateOf(item, next, file); fate != "" {
				warnings = append(warnings, item.Unit+" will be "+fate)
			}
		}
		if placement.DisplacesVIPs(now, next) {
			const format = "the VIPs of %s will be removed until %s has started"
			warnings = append(warnings, fmt.Sprintf(format, feature.DisplayName(next), next.VIPAfter))
		}
	}
	return warnings
}

// stoppedItems returns the items of now that do not run on under next. Each item depends on those before it, so these
// are all from the first difference on. If the difference comes before the VIPs, the whole service restarts.
func stoppedItems(now, next *config.Config) []config.Service {
	if placement.DisplacesVIPs(now, next) {
		return now.Services
	}
	for i, item := range now.Services {
		if i >= len(next.Services) || !item.Same(next.Services[i]) {
			return now.Services[i:]
		}
	}
	return nil
}

// fateOf says what becomes of an item that leaves its place in a group, whose new configuration is next. It returns ""
// if the item runs on, because this host also serves the group to which the item moves.
func (h *Reloader) fateOf(item config.Service, next, file *config.Config) string {
	hasItsName := func(s config.Service) bool { return s.Unit == item.Unit }
	if slices.ContainsFunc(next.Services, hasItsName) {
		return "restarted"
	}
	for _, part := range file.All() {
		if !slices.ContainsFunc(part.Services, hasItsName) {
			continue
		}
		isServedHere := slices.ContainsFunc(h.Groups(), func(g *Target) bool {
			return g.Name == part.Group && g.VIPs.Serves()
		})
		if isServedHere && next.HasVIP() && slices.ContainsFunc(part.Services, item.Same) {
			return ""
		}
		return "stopped, and started again by the holder of " + feature.DisplayName(part)
	}
	return "stopped"
}
