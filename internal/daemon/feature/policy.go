package feature

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/vip"
)

// prepareGrace is added to the prepare script's timeout, so that the successor
// has time to report the result.
const prepareGrace = 5 * time.Second

// connectionsFollow reports whether the packets of open connections reach the next holder: through the
// relay, or as soon as it announces the addresses. A load balancer alone leaves them at the old holder.
func connectionsFollow(cfg *config.Config) bool {
	balanced := cfg.Probe.Listen.IsValid() || slices.ContainsFunc(cfg.VIP.Addresses, func(a vip.Address) bool { return a.Interface == "lo" })
	return cfg.VIP.Relay != nil || (cfg.VIP.Announce && !balanced)
}

// Policy returns the part of the configuration that the agent needs.
func Policy(cfg *config.Config) agent.Policy {
	return agent.Policy{
		Priority: cfg.Node.Priority, Witness: cfg.Node.Witness,
		Preempt: cfg.Preempt, PreemptDelay: cfg.PreemptDelay, Grace: cfg.Grace, DrainTime: cfg.DrainTime, Release: cfg.ReleaseUnwell,
		Prepare: len(cfg.Hooks.Prepare) > 0, PrepareLimit: cfg.Hooks.Timeout + prepareGrace,
		AwaitProbes: cfg.LongestProbeWait() > 0, StopLast: cfg.StopLast, Detached: cfg.Hooks.Detach, Bequeath: connectionsFollow(cfg),
		Balanced: cfg.Probe.Listen.IsValid() && cfg.VIP.Relay == nil,
		Fence:    cfg.Fences(), FenceProceeds: cfg.FenceProceeds, WaitForHook: cfg.Probe.WaitForHook,
		HolderChecks: len(cfg.Services) > 0 || cfg.Cloud != nil || slices.ContainsFunc(cfg.Checks, func(c health.Check) bool { return c.Holder }),
		Service:      cfg.RunsService() || (cfg.HasVIP() && cfg.Fences()), Exclusive: IsExclusive(cfg), Items: ItemNames(cfg), VIPLater: cfg.VIPAfter != "",
		Unhooked: strings.Join(services.Unhooked(cfg.Hooks), " "),
		Bare:     !cfg.HasVIP() && len(cfg.Groups) > 0,
	}
}

// IsExclusive reports whether a group has fencing or storage, so that its service starts only after proof of its stop.
func IsExclusive(c *config.Config) bool {
	return services.IsExclusive(c.Fences(), c.VIPAfter, c.Services)
}

// ItemNames lists the items of services, separated by spaces.
func ItemNames(c *config.Config) string {
	var names []string
	for _, s := range c.Services {
		names = append(names, s.Unit)
	}
	return strings.Join(names, " ")
}

// HasFenceDevice reports whether a host can switch another one off.
func HasFenceDevice(c *config.Config) bool { return len(c.Hooks.Fence) > 0 || c.Hooks.Agent != nil }

// Units returns the items of all groups.
func Units(file *config.Config) (all []config.Service) {
	for _, part := range file.All() {
		all = append(all, part.Services...)
	}
	return all
}

// DisplayName returns the name of a group that operators see. The default group has the name of the file.
func DisplayName(c *config.Config) string { return cmp.Or(c.Group, c.Name) }
