package kernel

import (
	"errors"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

// This file keeps a group's routes and policy rules in step with its VIPs. They are added after the VIPs, which a route
// may name as its source. Each group writes a journal of them, so that they can be removed after a crash even if the
// file has changed.

// installRoutes adds the missing routes and rules. A route may fail because another program has just deleted
// a VIP. That is drift and no reason for a failover: the agent sees the deletion, and binds again.
func (k *Linux) installRoutes() error {
	err := k.routes.Install()
	if err == nil {
		return nil
	}
	if bound, unknown := k.Bound(); !bound && unknown == nil {
		return nil
	}
	return route.Failure{Err: err}
}

// checkRouteCarrier returns an error if an interface of a route has no carrier. That of a VIP is left to its
// track_carrier.
func checkRouteCarrier(cfg vip.Config) error {
	var links vip.Config
	for _, name := range cfg.Routing.Interfaces() {
		if !slices.ContainsFunc(cfg.Addresses, func(a vip.Address) bool { return a.Interface == name }) {
			links.Addresses = append(links.Addresses, vip.Address{Interface: name})
		}
	}
	if err := vip.NewBinder(links).Carrier(); err != nil {
		return hint.Add(err, "check the cable and the switch port, or add no_track to the routes through it")
	}
	return nil
}

// CheckRoutes returns what would keep the routes of a group from being added on this host.
func CheckRoutes(cfg vip.Config) error {
	var vips []netip.Prefix
	for _, a := range cfg.Addresses {
		vips = append(vips, a.Prefix)
	}
	return cfg.Routing.Check(vips)
}

// exchangeWithRoutes is reconfigure for the routes and rules too. Only a new entry can fail it, and only if the
// change takes nothing away, since that can't be undone unnoticed. The next Bind reports any other failure.
func (k *Linux) exchangeWithRoutes(before, next vip.Config, validFor time.Duration) error {
	if err := k.routes.Change(next.Routing); err != nil {
		return err
	}
	if err := k.reconfigure(before, next, validFor); err != nil || validFor == 0 || k.Broken() != nil {
		return err
	}
	k.routes.Recheck()
	if k.routes.Install() == nil || len(before.Without(next).Addresses) > 0 || !next.Routing.Contains(before.Routing) {
		return nil
	}
	return k.routes.FailureBeyond(before.Routing)
}

// journaledRoutes lists the instances of the daemon with this socket, its named groups included, that have a journal
// of routes. A group may have left the file since it wrote its journal.
func journaledRoutes(socket string) []string {
	prefix, suffix, _ := strings.Cut(config.GroupSocket(socket, "\x00"), "\x00")
	return slices.DeleteFunc(route.Journaled(filepath.Dir(socket)), func(instance string) bool {
		return instance != socket && !(strings.HasPrefix(instance, prefix) && strings.HasSuffix(instance, suffix))
	})
}

// ClearRoutes removes the routes and rules that an earlier process left. The caller has claimed cfg.Instance.
func ClearRoutes(cfg vip.Config) error {
	err := route.Clear(cfg.Instance, cfg.Routing)
	for _, instance := range journaledRoutes(cfg.Instance) {
		err = errors.Join(err, route.Clear(instance, route.Set{}))
	}
	return err
}
