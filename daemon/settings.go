package daemon

import (
	"slices"
	"time"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/vip"
)

// settings returns the current configuration. Do not cache it: a reload
// replaces it.
func (c *Config) settings() *config.Config { return c.Settings.Load() }

// membership returns the part of the configuration that the election needs.
func (h *host) membership(p *placement) election.Settings {
	cfg := p.active
	return election.Settings{
		Addresses: prefixStrings(vip.Config{Addresses: slices.Concat(cfg.VIP.Addresses, p.taken)}), Pair: cfg.AllowTwoVoters, Grace: cfg.Grace, Fences: cfg.Fences(), Forms: h.formation(cfg),
		Groups: groupNames(cfg), NoAddress: cfg.NoAddress, Idle: p.idle(),
	}
}

func groupNames(cfg *config.Config) []string {
	var names []string
	for _, g := range cfg.Groups {
		names = append(names, g.Group)
	}
	return names
}

// prefixStrings lists the VIPs with their prefix lengths.
func prefixStrings(cfg vip.Config) []string {
	var list []string
	for _, a := range cfg.Addresses {
		list = append(list, a.Prefix.String())
	}
	return list
}

// formation returns the settings for automatic bootstrap, or nil if it is not
// configured.
func (h *host) formation(cfg *config.Config) *election.Formation {
	if len(cfg.Formation.Expect) == 0 {
		return nil
	}
	return &election.Formation{Expect: cfg.Formation.Expect, Secret: cfg.Secret, MayCreate: h.checkNoOtherOwner}
}

// prepareGrace is added to the prepare script's timeout, so that the successor
// has time to report the result.
const prepareGrace = 5 * time.Second

// connectionsFollow reports whether the packets of open connections reach the next holder: through the
// relay, or as soon as it announces the addresses. A load balancer alone leaves them at the old holder.
func connectionsFollow(cfg *config.Config) bool {
	balanced := cfg.Probe.Listen.IsValid() || slices.ContainsFunc(cfg.VIP.Addresses, func(a vip.Address) bool { return a.Interface == "lo" })
	return cfg.VIP.Relay != nil || cfg.VIP.Announce && !balanced
}

// policy returns the part of the configuration that the agent needs.
func policy(cfg *config.Config) agent.Policy {
	return agent.Policy{
		Priority: cfg.Node.Priority, Witness: cfg.Node.Witness,
		Preempt: cfg.Preempt, PreemptDelay: cfg.PreemptDelay, Grace: cfg.Grace, DrainTime: cfg.DrainTime, Release: cfg.ReleaseUnwell,
		Prepare: len(cfg.Hooks.Prepare) > 0, PrepareLimit: cfg.Hooks.Timeout + prepareGrace,
		AwaitProbes: cfg.LongestProbeWait() > 0, StopLast: cfg.StopLast, Bequeath: connectionsFollow(cfg), Fence: cfg.Fences(), FenceProceeds: cfg.FenceProceeds, WaitForHook: cfg.Probe.WaitForHook,
		HolderChecks: len(cfg.Services) > 0 || cfg.Cloud != nil || slices.ContainsFunc(cfg.Checks, func(c health.Check) bool { return c.Holder }),
		Service:      cfg.RunsService() || cfg.HasVIP() && cfg.Fences(), Exclusive: isExclusive(cfg), Items: itemNames(cfg), VIPLater: cfg.VIPAfter != "",
		Bare: !cfg.HasVIP() && len(cfg.Groups) > 0,
	}
}

// addressLifetime returns the kernel lifetime of a bound VIP, which the agent renews
// every second. It is short because interfaces that appear while the daemon is
// dead have no gate. The trade-off: if interface changes block the kernel for
// longer, the VIP disappears for a few milliseconds.
func addressLifetime(detect time.Duration) time.Duration { return detect + 2*time.Second }
