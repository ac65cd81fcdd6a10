package doctor

import (
	"context"
	"os"
	"slices"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/diag"
	unit "github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/systemd"
)

// UnitWarnings returns what is unwise about the units that vipd or its hooks start on this host.
func UnitWarnings(ctx context.Context, cfg *config.Config) (all []diag.Diagnostic) {
	var listed []config.Service
	hooks := false
	for _, part := range cfg.All() {
		listed = append(listed, part.Services...)
		hooks = hooks || part.Hooks.Notifies()
	}
	for _, part := range cfg.All() {
		for i, item := range part.Services {
			warnings, _ := unit.Inspect(ctx, systemd.Host{}, item, listed) // daemon.Try reports the error
			all = append(all, warnings...)
			if os.Geteuid() == 0 {
				all = append(all, unit.Validate(ctx, cfg.AgentHost(part.Group), item, i == 0)...)
			}
		}
	}
	if hooks {
		all = append(all, unit.InspectOrder(ctx, config.Unit(cfg.Name)+".service", listed)...)
	}
	return all
}

// unreachedUnits repeats the daemon's test of the ports. With only cgroup v1, that cannot tell root's sockets apart.
func (h *Host) unreachedUnits(ctx context.Context, group *config.Config) (found []Finding) {
	isReported := slices.ContainsFunc(h.status.Diagnostics, func(d diag.Diagnostic) bool { return d.Code == diag.UnitNotOnVIP })
	if isReported || group.ExplicitDrillProbe() != "" {
		return nil
	}
	subject := unit.Subject{Items: group.Services}
	for _, a := range group.VIP.Addresses {
		subject.VIPs = append(subject.VIPs, a.Prefix.Addr())
	}
	warnings, _ := unit.ExaminePorts(ctx, systemd.Host{}, subject)
	for _, d := range warnings {
		found = append(found, Finding{What: d.Text, Why: "clients get no answer", Remedy: d.Hint})
	}
	return found
}
