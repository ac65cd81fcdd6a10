package route

import "github.com/vishvananda/netlink"

// defaultScope is the scope of an IPv4 default route with a gateway. The kernel treats default routes of one metric
// and scope as alternatives, and changes to the next whenever the ARP entry of a gateway is stale (fib_select_default
// in net/ipv4/fib_semantics.c). A scope of its own keeps vipd's route out of that rotation. In all else, such as the
// choice of a source address, 1 acts like global, which is 0.
const defaultScope netlink.Scope = 1

func (r Route) hasDefaultScope() bool {
	return r.to.Bits() == 0 && r.to.Addr().Is4() && r.hasGateway() && !r.global
}

// asGlobal returns r without [defaultScope], the form in which the previous process of a restart may leave it.
func (r Route) asGlobal() Route {
	r.global = true
	return r
}
