package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/preflight"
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
	warnings, _ := unit.ExaminePorts(ctx, systemd.Bus{}, subject)
	for _, d := range warnings {
		found = append(found, Finding{What: d.Text, Why: "clients get no answer", Remedy: d.Hint})
	}
	return found
}

// unusableItems finds the items of the key services that vipd cannot run on this host.
func (h *Host) unusableItems(ctx context.Context) (found []Finding) {
	if !slices.ContainsFunc(h.cfg.All(), func(group *config.Config) bool { return len(group.Services) > 0 }) {
		return nil
	}
	// Only the faults of the items have a place in the file. Try looks for them first, so no other fault hides them.
	problems, ofItems := errors.AsType[*config.Errors](preflight.Try(ctx, h.cfg))
	if !ofItems {
		return nil
	}
	for _, p := range problems.Problems {
		remedy := cmp.Or(p.Hint, "`"+config.Command("vipd check", h.cfg.File)+"` shows whether it is fixed")
		what := fmt.Sprintf("%s:%d: %s", p.File, p.Line, p.Message)
		found = append(found, Finding{What: what, Why: "this host cannot run the service", Remedy: remedy})
	}
	return found
}
