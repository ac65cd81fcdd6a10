package vip

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// renewal is a cached batch of netlink requests that Renew resends.
type renewal struct {
	order
	validFor    time.Duration
	changeCount uint64    // the change counter of Changes before the batch was built
	made        time.Time // when it was built
}

// Renew is like Bind, for a caller that runs Watch and rebinds the same VIPs
// every second. It looks up the interfaces only if changes has seen something
// since the last call, or the last lookup is 20 s old. Otherwise it costs one
// system call per hundred addresses, plus a few.
func (b *Binder) Renew(validFor time.Duration, changes *Changes) error {
	next := renewal{validFor: validFor, changeCount: changes.count.Load(), made: time.Now()}
	last := b.renewal.Load()
	unchanged := last != nil && last.cfg == b.cfg.Load() && last.validFor == validFor && last.changeCount == next.changeCount
	if unchanged && next.made.Sub(last.made) < fullCheckInterval && last.apply() == nil {
		return nil
	}
	var err error
	if next.order, err = b.order(validFor); err != nil {
		return err
	}
	b.renewal.Store(&next)
	return next.apply()
}

// order is the batch of netlink requests that binds a configuration's VIPs.
type order struct {
	cfg *Config
	batch
}

// order looks up the interfaces and builds the batch. It fails if an interface
// cannot carry its VIP.
func (b *Binder) order(validFor time.Duration) (order, error) {
	if validFor <= 0 {
		return order{}, fmt.Errorf("bind for %s: the lifetime must be positive", validFor)
	}
	cfg := b.cfg.Load()
	seconds := int((validFor + time.Second - 1) / time.Second)
	links := make(usableLinks)
	var requests, routes []*nl.NetlinkRequest
	networks := make(ownNetworks)
	for _, a := range cfg.Addresses {
		link, err := links.of(a)
		if err != nil {
			return order{}, cannotBind(a, err)
		}
		addr, err := desired(a, link.index, seconds)
		if err != nil {
			return order{}, cannotBind(a, err)
		}
		requests = append(requests, addressRequest(unix.RTM_NEWADDR, unix.NLM_F_CREATE|unix.NLM_F_REPLACE, addr))
		if !a.Prefix.IsSingleIP() {
			route, err := networks.routeFor(a.Prefix, link, seconds)
			if err != nil {
				return order{}, cannotBind(a, err)
			}
			routes = append(routes, route)
		}
	}
	return order{cfg, pack(slices.Concat(requests, routes))}, nil
}

// apply binds the VIPs or renews their lifetimes.
func (o order) apply() error {
	answers, err := o.send()
	if err != nil {
		return fmt.Errorf("bind the VIPs: %w", explainNetlink(err))
	}
	for i, err := range answers {
		if i < len(o.cfg.Addresses) && err != nil {
			return cannotBind(o.cfg.Addresses[i], err)
		}
		if err != nil && !errors.Is(err, unix.EEXIST) && !errors.Is(err, unix.ESRCH) { // nothing to add or delete
			return fmt.Errorf("bind the VIPs: add the route to the network: %w", explainNetlink(err))
		}
	}
	return nil
}
