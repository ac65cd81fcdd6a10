package reload

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/vip"
)

// A dry run promises that a VIP stays only if it understands every changed key. This file sorts the keys. A key that
// this file does not name is a doubt, so a new key makes the forecast vaguer, and never wrong.

// Keys and sections, as a group has them.
const (
	// foreseenKeys are part of the outlook, or [Reloader.doubtAbout] looks at their values.
	foreseenKeys = "node.priority priority preempt preempt_delay all_unhealthy spread checks vip.addresses"
	// harmlessKeys cannot change the health of a host that has accepted its file.
	harmlessKeys = "log admin may_differ cluster allow_two_voters witness detect grace drain_time drill " +
		"vip.announce vip.announce_interval vip.announce_rate probe.wait_for_hook probe.threshold probe.only_holder " +
		"hooks.notify hooks.master hooks.backup hooks.fault hooks.stop hooks.stop_last hooks.prepare hooks.event " +
		"hooks.timeout hooks.instance hooks.ignore_failure hooks.detach"
)

// doubtAbout says which change in a group may affect this host's health in a way that a dry run cannot try. It returns
// "" if there is none. The checks have doubts of their own.
func (h *Reloader) doubtAbout(ctx context.Context, g *Target, next *config.Config) string {
	now := g.Current.Load()
	if !next.HasVIP() {
		return ""
	}
	if doubt := h.doubtAboutVIPs(ctx, now, next); doubt != "" {
		return doubt
	}
	understood := strings.Fields(foreseenKeys + " " + harmlessKeys)
	for _, c := range config.Difference(now, next) {
		key := strings.TrimPrefix(c.Key, drift.KeyIn(g.Name, ""))
		switch {
		case drift.Covers("groups", key): // of another group
		case drift.Covers("services", key):
			return "the services change, and one of them may fail"
		case !slices.ContainsFunc(understood, func(section string) bool { return drift.Covers(section, key) }):
			return "the effect of " + c.Key + " cannot be tried beforehand"
		}
	}
	if getsHooks(now, next) {
		return "the new hooks run at once, and may fail"
	}
	return ""
}

// getsHooks reports whether a reload runs the MASTER hook. Other changed hooks do not run before the next change of the
// state.
func getsHooks(now, next *config.Config) bool {
	return (next.Hooks.Notifies() && !now.Hooks.Notifies()) || (next.RunsService() && !now.RunsService())
}

// doubtAboutVIPs is [Reloader.doubtAbout] for the list of VIPs.
func (h *Reloader) doubtAboutVIPs(ctx context.Context, now, next *config.Config) string {
	added := addressesOnlyIn(next, now)
	removed := addressesOnlyIn(now, next)
	for _, a := range added {
		// A VIP can be bound if one like it can, and the host's present health says whether that is so.
		if slices.ContainsFunc(now.VIP.Addresses, func(bound vip.Address) bool { return isLike(a, bound) }) {
			continue
		}
		err := h.TryProbe(ctx, health.Link{Name: a.Interface})
		if err != nil && !errors.Is(err, errors.ErrUnsupported) && !a.IgnoreCarrier {
			return a.Prefix.Addr().String() + " may make the host unhealthy: " + err.Error()
		}
		return "binding " + a.Prefix.Addr().String() + " to " + a.Interface + " cannot be tried beforehand"
	}
	isScript := func(c health.Check) bool {
		_, is := c.Probe.(health.Script)
		return is
	}
	switch {
	case len(added)+len(removed) == 0:
		return ""
	case next.Cloud != nil:
		return "the VIPs change, and the cloud may refuse them"
	case slices.ContainsFunc(next.Checks, isScript): // a script gets the VIPs as VIPD_ADDRESSES
		return "the VIPs change, and a check's script may depend on them"
	case len(removed) > 0 && len(next.Checks)+len(next.Services)+len(next.VIP.Routing.Routes) > 0:
		return "a check, a service or a route may depend on " + removed[0].Prefix.Addr().String()
	}
	return ""
}

// addressesOnlyIn returns the VIPs of c that other lacks, or has with other settings.
func addressesOnlyIn(c, other *config.Config) []vip.Address {
	return slices.DeleteFunc(slices.Clone(c.VIP.Addresses), func(a vip.Address) bool {
		return slices.Contains(other.VIP.Addresses, a)
	})
}

// isLike reports whether two VIPs need the same from the host.
func isLike(a, b vip.Address) bool {
	sameFamily := a.Prefix.Addr().Is4() == b.Prefix.Addr().Is4()
	return sameFamily && a.Interface == b.Interface && a.IgnoreCarrier == b.IgnoreCarrier
}

// redistributes reports whether the change of the file may make hosts with the key spread even out their groups.
func redistributes(now, next *config.Config) bool {
	if len(next.Groups) == 0 {
		return false
	}
	return slices.ContainsFunc(slices.Concat(now.All(), next.All()), func(part *config.Config) bool {
		before := now.In(part.Group)
		after := next.In(part.Group)
		ranksAlike := before.Node.Priority == after.Node.Priority && before.Preempt == after.Preempt
		return !ranksAlike || before.HasVIP() != after.HasVIP() || before.Spread != after.Spread
	})
}
