package daemon

import (
	"slices"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/placement"
	"github.com/vipd/vipd/vip"
)

// membership returns the part of the configuration that the election needs.
func (h *host) membership(p *placement.Placement) election.Settings {
	cfg := p.Active
	return election.Settings{
		Addresses: config.VIPPrefixes(vip.Config{Addresses: slices.Concat(cfg.VIP.Addresses, p.Taken)}), Pair: cfg.AllowTwoVoters,
		Grace: cfg.Grace, Fences: cfg.Fences(), Forms: h.formation(cfg),
		Groups: groupNames(cfg), NoAddress: cfg.NoAddress, Idle: p.Idle(),
	}
}

func groupNames(cfg *config.Config) []string {
	var names []string
	for _, g := range cfg.Groups {
		names = append(names, g.Group)
	}
	return names
}

// formation returns the settings for automatic bootstrap, or nil if it is not
// configured.
func (h *host) formation(cfg *config.Config) *election.Formation {
	if len(cfg.Formation.Expect) == 0 {
		return nil
	}
	return &election.Formation{Expect: cfg.Formation.Expect, Secret: cfg.Secret, MayCreate: h.mayBootstrap}
}
