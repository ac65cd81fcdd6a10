package doctor

import (
	"context"
	"os"
	"slices"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/preflight"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/hostfacts"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/systemd"
)

func machineID(context.Context, Subject) []diag.Diagnostic {
	if datadir.MachineID() != "" {
		return nil
	}
	return []diag.Diagnostic{diag.NoMachineID(preflight.ErrNoMachineID.Error(), hint.Of(preflight.ErrNoMachineID))}
}

// unitWarnings returns what is unwise about the units that vipd starts on this host.
func unitWarnings(ctx context.Context, s Subject) (all []diag.Diagnostic) {
	cfg := s.Config
	var listed []config.Service
	for _, part := range cfg.All() {
		listed = append(listed, part.Services...)
	}
	for _, part := range cfg.All() {
		for i, item := range part.Services {
			warnings, _ := services.Inspect(ctx, systemd.Bus{}, item, listed) // preflight.Try reports the error
			all = append(all, warnings...)
			if os.Geteuid() == 0 {
				all = append(all, services.Validate(ctx, cfg.AgentHost(part.Group), item, i == 0)...)
			}
		}
	}
	return all
}

// ofFact returns the inspection that runs one of the [hostfacts.Facts], which the daemon runs too.
func ofFact(find func(hostfacts.Machine, context.Context) []hostreport.Problem) func(context.Context, Subject) []diag.Diagnostic {
	return func(ctx context.Context, s Subject) (found []diag.Diagnostic) {
		for _, p := range find(s.Host, ctx) {
			if !slices.Contains(found, p.Diagnostic) { // several groups may have it
				found = append(found, p.Diagnostic)
			}
		}
		return found
	}
}
