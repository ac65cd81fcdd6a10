package doctor

import (
	"context"
	"slices"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/diag"
	unit "github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/systemd"
)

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
