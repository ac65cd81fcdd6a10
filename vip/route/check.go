package route

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/netstate"
)

// Check returns what would keep the routes of s from being added once the VIPs are bound, as far as a standby
// host can tell: an interface that is missing or down, an unreachable gateway, or an unknown source address.
// It ignores routes with no_track, and changes nothing.
func (s Set) Check(vips []netip.Prefix) error {
	if len(s.Routes) == 0 {
		return nil
	}
	k, err := openKernel()
	if err != nil {
		return err
	}
	defer k.Close()
	addrs, err := netstate.Addresses(0, 0, nil)
	if err != nil {
		return fmt.Errorf("list addresses: %w", err)
	}
	c := checker{kernel: k, own: slices.Clone(vips)}
	for _, a := range addrs {
		c.own = append(c.own, prefixOf(a.IPNet))
	}
	for _, r := range s.Rules {
		c.tables = append(c.tables, r.table)
	}
	c.direct = slices.Clone(c.own)
	for _, r := range s.Routes {
		if r.kind == "" && !r.hasGateway() {
			c.direct = append(c.direct, r.to)
		}
	}
	for _, r := range s.Routes {
		if err := c.check(r); err != nil && !r.optional {
			return fmt.Errorf("%s: %w", name(r), err)
		}
	}
	return nil
}

type checker struct {
	*kernel
	own    []netip.Prefix // the addresses of this host as the holder
	direct []netip.Prefix // the networks that it then reaches without a gateway
	tables []uint32       // that the rules of the set name
}

func (c checker) check(r Route) error {
	if r.source.IsValid() && !slices.ContainsFunc(c.own, func(p netip.Prefix) bool { return p.Addr() == r.source }) {
		return hint.New("this host does not have the address "+r.source.String(), sourceHint)
	}
	for _, h := range r.hops {
		if h.dev != "" {
			link, err := c.link(h.dev)
			if err != nil {
				return err
			}
			if link.Flags&net.FlagUp == 0 {
				return hint.New(h.dev+" is down", "ip link set "+h.dev+" up")
			}
		}
		needsNetwork := h.via.IsValid() && !h.onlink
		if needsNetwork && !c.reaches(h.via) && (r.table == unix.RT_TABLE_MAIN || !c.mayReach(h.via, r.table)) {
			return hint.New("the gateway is not on a network of this host", gatewayHint)
		}
	}
	return nil
}

// reaches reports whether a gateway is on a directly connected network.
func (c checker) reaches(gateway netip.Addr) bool {
	if gateway.IsLinkLocalUnicast() || slices.ContainsFunc(c.direct, func(p netip.Prefix) bool { return p.Contains(gateway) }) {
		return true
	}
	found, err := c.RouteGet(gateway.AsSlice())
	return err == nil && len(found) > 0 && found[0].Gw == nil
}

// mayReach reports whether a route's own table, or one that a rule names, has a direct route to a gateway. The
// kernel consults these for a route outside the main table, which [checker.reaches] has covered.
func (c checker) mayReach(gateway netip.Addr, own uint32) (found bool) {
	f := netstate.RouteFilter{Family: unix.AF_INET6, Type: unix.RTN_UNICAST}
	if gateway.Is4() {
		f.Family = unix.AF_INET
	}
	rules, err := c.RuleList(int(f.Family))
	tables := append([]uint32{own}, c.tables...)
	for _, rule := range rules {
		tables = append(tables, uint32(rule.Table)) //nolint:gosec // the kernel's 32 bits
	}
	seen := map[uint32]bool{0: true, unix.RT_TABLE_MAIN: true, unix.RT_TABLE_LOCAL: true}
	for _, f.Table = range tables {
		if !seen[f.Table] && !found && err == nil {
			seen[f.Table] = true
			err = netstate.EachRoute(f, func(n netstate.Route) bool {
				found = !n.Gateway.IsValid() && n.To.Contains(gateway)
				return !found
			})
		}
	}
	return found || err != nil
}

// Interfaces lists the interfaces that the routes without no_track name.
func (s Set) Interfaces() (names []string) {
	for _, r := range s.Routes {
		for _, h := range r.hops {
			if h.dev != "" && !r.optional && !slices.Contains(names, h.dev) {
				names = append(names, h.dev)
			}
		}
	}
	return names
}
