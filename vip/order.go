package vip

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// binding is a VIP, and its form in the kernel.
type binding struct {
	vip  Address
	addr netlink.Addr
	// shared says that the host has its own address in the VIP's subnet. outdated are the VIP's other forms in the kernel.
	shared   bool
	outdated []netlink.Addr
}

// plan is what the kernel is to have of a configuration.
type plan struct {
	bindings []binding
	routes   batch // to the subnets, see [networkRoute]
}

// planFor looks up the interfaces. It fails if one cannot carry its VIP. before are the bindings of the last plan.
func planFor(cfg *Config, validFor, routesFor time.Duration, before []binding) (plan, error) {
	if validFor <= 0 {
		return plan{}, fmt.Errorf("bind for %s: the lifetime must be positive", validFor)
	}
	links := make(usableLinks)
	networks := make(linkAddresses)
	var bindings []binding
	var routes []*nl.NetlinkRequest
	for _, a := range cfg.Addresses {
		link, err := links.of(a)
		if err != nil {
			return plan{}, cannotBind(a, err)
		}
		addr, err := desired(a, link.index, wholeSeconds(validFor))
		if err != nil {
			return plan{}, cannotBind(a, err)
		}
		b := binding{vip: a, addr: addr}
		if !a.Prefix.IsSingleIP() {
			if err := networks.load(link.index); err != nil {
				return plan{}, cannotBind(a, err)
			}
			b = networks.shape(b, before)
			routes = append(routes, networks.routeFor(a.Prefix, link, wholeSeconds(routesFor)))
		}
		bindings = append(bindings, b)
	}
	return plan{bindings, pack(routes)}, nil
}

// wholeSeconds rounds up.
func wholeSeconds(d time.Duration) int { return int((d + time.Second - 1) / time.Second) }

// without returns p without the addresses that skip selects. Their routes stay.
func (p plan) without(skip func(netlink.Addr) bool) plan {
	p.bindings = slices.DeleteFunc(slices.Clone(p.bindings), func(b binding) bool { return skip(b.addr) && len(b.outdated) == 0 })
	return p
}

// apply binds the VIPs, and removes their other forms. It returns the order that renews them.
func (p plan) apply() (order, error) {
	o := p.order()
	if err := protectSecondaries(p.bindings); err != nil {
		return o, err
	}
	if err := o.bindAddresses(); err != nil {
		return o, err
	}
	removeOutdated(p.bindings)
	return o, o.completeWithRoutes()
}

// order is a plan as netlink requests, which can be sent repeatedly.
type order struct {
	bindings  []binding
	addresses batch // one request for each binding
	routes    batch
}

func (p plan) order() order {
	requests := make([]*nl.NetlinkRequest, 0, len(p.bindings))
	for _, b := range p.bindings {
		requests = append(requests, addressRequest(unix.RTM_NEWADDR, unix.NLM_F_CREATE|unix.NLM_F_REPLACE, b.addr))
	}
	return order{p.bindings, pack(requests), p.routes}
}

// apply binds the VIPs and adds their routes, or renews their lifetimes.
func (o order) apply() error {
	if err := o.bindAddresses(); err != nil {
		return err
	}
	return o.completeWithRoutes()
}

// maxRebinds is how often an order binds its VIPs again for a route. `ip address flush` removes them up to ten times.
const maxRebinds = 10

// completeWithRoutes adds the routes after the VIPs were bound. The kernel refuses a route whose source is no local
// address. Another program may have removed the VIP just now, which is no reason for a failover, so it is bound again.
func (o order) completeWithRoutes() error {
	err := o.addRoutes()
	for n := 0; n < maxRebinds && errors.Is(err, unix.EINVAL); n++ {
		if err := o.bindAddresses(); err != nil {
			return err
		}
		err = o.addRoutes()
	}
	if err != nil {
		return fmt.Errorf("bind the VIPs: add the route to the network: %w", explainNetlink(err))
	}
	return nil
}

func (o order) bindAddresses() error {
	answers, err := o.addresses.send()
	if err != nil {
		return fmt.Errorf("bind the VIPs: %w", explainNetlink(err))
	}
	for i, err := range answers {
		if err != nil {
			return cannotBind(o.bindings[i].vip, err)
		}
	}
	return nil
}

// addRoutes returns the kernel's first refusal.
func (o order) addRoutes() error {
	answers, err := o.routes.send()
	for _, err := range append(answers, err) {
		if err != nil && !errors.Is(err, unix.EEXIST) && !errors.Is(err, unix.ESRCH) { // nothing to add or delete
			return err
		}
	}
	return nil
}
