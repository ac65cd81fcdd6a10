package route

import (
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/netstate"
)

// kernel is a connection to rtnetlink for one pass over the entries.
type kernel struct {
	*netlink.Handle
	links map[string]*netlink.LinkAttrs
}

func openKernel() (*kernel, error) {
	h, err := netlink.NewHandle(unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("open rtnetlink: %w", err)
	}
	return &kernel{h, make(map[string]*netlink.LinkAttrs)}, nil
}

var errNoLink = errors.New("this host has no interface")

func (k *kernel) link(name string) (*netlink.LinkAttrs, error) {
	if k.links[name] == nil {
		link, err := k.LinkByName(name)
		if _, missing := errors.AsType[netlink.LinkNotFoundError](err); missing {
			return nil, hint.Add(fmt.Errorf("%w %s", errNoLink, name), "`ip link` lists the interfaces")
		}
		if err != nil {
			return nil, err
		}
		k.links[name] = link.Attrs()
	}
	return k.links[name], nil
}

// parts splits a route into what the kernel stores as one entry. In IPv6 that is each next hop, and a
// request for several fails as a whole if one of them exists.
func (r Route) parts() [][]hop {
	if r.to.Addr().Is4() || len(r.hops) < 2 {
		return [][]hop{r.hops}
	}
	var parts [][]hop
	for _, h := range r.hops {
		parts = append(parts, []hop{h})
	}
	return parts
}

// request returns the netlink form of one part of r.
func (r Route) request(k *kernel, hops []hop) (*netlink.Route, error) {
	n := &netlink.Route{
		Protocol: Protocol, Type: int(typeOf(r.kind)), Dst: ipNet(r.to), Src: r.source.AsSlice(),
		Table: int(r.table), Priority: int(r.metric), MTU: int(r.mtu), AdvMSS: int(r.advmss),
	}
	switch {
	case r.hasDefaultScope():
		n.Scope = defaultScope
	case r.scope == "host":
		n.Scope = netlink.SCOPE_HOST
	case r.scope == "link", r.scope == "" && r.kind == "" && !r.hasGateway() && r.to.Addr().Is4():
		n.Scope = netlink.SCOPE_LINK
	}
	for _, h := range hops {
		next := &netlink.NexthopInfo{Gw: h.via.AsSlice(), Hops: int(max(h.weight, 1)) - 1}
		if h.onlink {
			next.Flags = unix.RTNH_F_ONLINK
		}
		if h.dev != "" {
			link, err := k.link(h.dev)
			if err != nil {
				return nil, err
			}
			next.LinkIndex = link.Index
		}
		if len(r.hops) == 1 {
			n.Gw = next.Gw
			n.LinkIndex = next.LinkIndex
			n.Flags = next.Flags
		} else {
			n.MultiPath = append(n.MultiPath, next)
		}
	}
	return n, nil
}

func (r Route) add(k *kernel) (added bool, err error) {
	added, err = r.create(k)
	if added && r.hasDefaultScope() {
		err = r.asGlobal().delete(k) // of the previous process
	}
	return added, err
}

// create sends NLM_F_CREATE alone. The kernel then answers EEXIST if it has this very route, and otherwise
// keeps any other route to the destination. So a check for drift needs no dump of the tables, which may
// hold a million routes.
func (r Route) create(k *kernel) (added bool, err error) {
	for _, hops := range r.parts() {
		n, err := r.request(k, hops)
		if err == nil {
			err = k.RouteAddEcmp(n)
		}
		if err != nil && !errors.Is(err, unix.EEXIST) {
			return added, r.explain(err)
		}
		added = added || err == nil
	}
	return added, nil
}

const (
	gatewayHint = "the gateway must be in the subnet of a VIP or of an address of this host; otherwise add dev INTERFACE onlink"
	sourceHint  = "src must be a VIP of this group or an address of this host"
)

func (r Route) explain(err error) error {
	switch {
	case errors.Is(err, unix.ENETUNREACH), errors.Is(err, unix.EHOSTUNREACH):
		return hint.Add(err, gatewayHint)
	case errors.Is(err, unix.EINVAL) && r.source.IsValid():
		return hint.Add(err, sourceHint)
	case errors.Is(err, unix.EPERM):
		return hint.Add(err, "run vipd as root, or with CAP_NET_ADMIN")
	}
	return err
}

func (r Route) remove(k *kernel) error {
	if r.hasDefaultScope() {
		return errors.Join(r.delete(k), r.asGlobal().delete(k))
	}
	return r.delete(k)
}

func (r Route) delete(k *kernel) (failures error) {
	for _, hops := range r.parts() {
		n, err := r.request(k, hops)
		if err == nil {
			err = k.RouteDel(n)
		}
		if !errors.Is(err, unix.ESRCH) && !errors.Is(err, errNoLink) && !errors.Is(err, unix.EOPNOTSUPP) { // the last: no IPv6
			failures = errors.Join(failures, err)
		}
	}
	return failures
}

// dropSourceless deletes the IPv6 routes that have lost their source address, so that add restores them.
// When an address goes, the kernel deletes the IPv4 routes that use it, but only strips it from IPv6 routes.
func (k *kernel) dropSourceless(routes []Route) error {
	var stripped []Route
	var err error
	for _, r := range routes {
		if !r.source.Is6() {
			continue
		}
		if found, _ := k.RouteGetWithOptions(r.to.Addr().AsSlice(), &netlink.RouteGetOptions{FIBMatch: true}); len(found) == 1 && r.isIntact(found[0]) {
			continue // the usual case, which needs no walk of the table
		}
		err = errors.Join(err, netstate.EachRoute(netstate.RouteFilter{Family: unix.AF_INET6, Protocol: Protocol, Table: r.table}, func(n netstate.Route) bool {
			same := n.To == r.to && n.Metric == r.metric
			if same && !n.Source.IsValid() {
				stripped = append(stripped, r)
			}
			return !same
		}))
	}
	for _, r := range stripped {
		err = errors.Join(err, r.remove(k))
	}
	return err
}

// isIntact reports whether n is r with its source address.
func (r Route) isIntact(n netlink.Route) bool {
	if n.Protocol != Protocol || n.Src == nil {
		return false
	}
	return prefixOf(n.Dst) == r.to && n.Table == int(r.table) && n.Priority == int(r.metric)
}

func (r Rule) request() *netlink.Rule {
	n := netlink.NewRule()
	n.Protocol = Protocol
	n.Family = r.family
	n.Priority = int(r.priority)
	n.Type = typeOf(r.action)
	n.Table = int(r.table)
	n.Invert = r.not
	n.Src = ipNet(r.from)
	n.Dst = ipNet(r.to)
	n.IifName = r.iif
	n.OifName = r.oif
	n.SuppressPrefixlen = r.suppress
	if r.mask != 0 {
		n.Mark = r.mark
		n.Mask = &r.mask
	}
	return n
}

func (r Rule) add(k *kernel) (added bool, err error) {
	if err = k.RuleAdd(r.request()); errors.Is(err, unix.EEXIST) {
		return false, nil
	}
	return err == nil, err
}

func (r Rule) remove(k *kernel) error {
	if err := k.RuleDel(r.request()); !errors.Is(err, unix.ENOENT) && !errors.Is(err, unix.EAFNOSUPPORT) {
		return err
	}
	return nil
}

func ipNet(p netip.Prefix) *net.IPNet {
	if !p.IsValid() {
		return nil
	}
	return &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}

func prefixOf(n *net.IPNet) netip.Prefix {
	if n == nil {
		return netip.Prefix{}
	}
	bits, _ := n.Mask.Size()
	return netip.PrefixFrom(addrOf(n.IP), bits)
}

func addrOf(ip net.IP) netip.Addr {
	addr, _ := netip.AddrFromSlice(ip)
	return addr.Unmap()
}
