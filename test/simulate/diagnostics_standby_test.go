package simulate

import (
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/systemd"
)

// The causes of what a host sees on itself.

// selfCheckLag covers the longest interval of those checks, and the second look that confirms a finding.
const selfCheckLag = 35 * time.Second

func removeExecutable(_ *scene, h *host) func() {
	unit := h.unitNames()[1]
	lack := systemd.Lack{By: unit, Path: "/usr/bin/app", Problem: "does not exist"}
	h.units.systemd.SetNeeds(unit, systemd.Needs{Lacks: []systemd.Lack{lack}})
	return func() { h.units.systemd.SetNeeds(unit, systemd.Needs{}) }
}

func disableDaemon(_ *scene, h *host) func() {
	unit := config.Unit(h.settings.Name) + ".service"
	h.units.systemd.Disable(unit, true)
	return func() { h.units.systemd.Disable(unit, false) }
}

// seenByAll judges a condition of a running host that its report tells all members of.
func seenByAll(code diag.Code) func(s *scene, v, h *host) verdict {
	return func(s *scene, v, h *host) verdict {
		return judged(s.marked(code, h) && s.current(v, h), s.marked(code, h))
	}
}
