package vip

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip/lan"
)

// This file chooses the prefix length with which a VIP is bound.
//
// Programs such as DHCP servers learn an interface's subnets from its addresses. So a VIP has its configured length if the
// host has no address of its own in that subnet. Otherwise it is a host address, /32 or /128. In IPv4, the first address of
// a subnet is its primary one: the others depend on it, and the host's own connections begin at it. That must not be a VIP.
//
// The length of an IPv4 VIP follows when the host gains or loses its own address. It is added in the new form before the
// old one is removed, so it answers throughout. But the removal ends the connections that are masqueraded to the VIP, so a
// VIP that an earlier process has bound as a host address stays one. In IPv6 the kernel keeps the length of a bound
// address, and none depends on another.

// linkAddresses caches the addresses of one call, by the index of their interface.
type linkAddresses map[int][]netlink.Addr

func (l linkAddresses) load(link int) error {
	if _, known := l[link]; known {
		return nil
	}
	addrs, err := netstate.Addresses(0, link, nil)
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) { // the change causes another lookup
		return fmt.Errorf("list addresses: %w", err)
	}
	l[link] = addrs
	return nil
}

// shape gives b the prefix length that suits the addresses of its interface. before are the bindings of the last renewal.
func (l linkAddresses) shape(b binding, before []binding) binding {
	vip := b.vip.Prefix
	link := b.addr.LinkIndex
	var bound []netlink.Addr
	for _, other := range l[link] {
		p := prefixOf(other)
		switch isOurs := lan.MayBeVIP(other); {
		case p.Addr() == vip.Addr() && other.Flags&unix.IFA_F_NOPREFIXROUTE != 0: // not the copy that keepalived is about to remove
			bound = append(bound, other)
		case !p.Overlaps(vip):
		case !isOurs, p.Masked() == vip.Masked() && other.Scope != b.addr.Scope: // the kernel allows a subnet one scope
			b.shared = true
		}
	}
	wasShared := slices.ContainsFunc(before, func(old binding) bool { return old.shared && old.vip == b.vip })
	form := vip
	switch {
	case len(bound) > 0 && vip.Addr().Is6():
		form = prefixOf(bound[0])
	case b.shared, len(bound) == 1 && prefixOf(bound[0]).IsSingleIP() && !wasShared:
		form = hostPrefix(vip)
	}
	b.addr.IPNet = ipNetOf(form)
	b.outdated = slices.DeleteFunc(bound, func(addr netlink.Addr) bool { return prefixOf(addr) == form })
	if !form.IsSingleIP() { // for the next VIP of this call
		l[link] = append(l[link], b.addr)
	}
	return b
}

// isPrimaryCandidate reports whether other addresses could come to depend on this one.
func isPrimaryCandidate(addr netlink.Addr) bool {
	prefix := prefixOf(addr)
	return prefix.Addr().Is4() && !prefix.IsSingleIP()
}

// protectSecondaries keeps the end of a VIP, also by its lifetime, from taking another group's VIP or a later address of
// the host with it.
func protectSecondaries(bindings []binding) error {
	done := make(map[int]bool)
	for _, b := range bindings {
		if link := b.addr.LinkIndex; !done[link] && (isPrimaryCandidate(b.addr) || slices.ContainsFunc(b.outdated, isPrimaryCandidate)) {
			done[link] = true
			if err := promoteSecondaries(link); err != nil {
				return cannotBind(b.vip, err)
			}
		}
	}
	return nil
}

// removeOutdated removes the earlier forms of VIPs that have been bound in a new one. After a failure they expire.
func removeOutdated(bindings []binding) {
	var requests []*nl.NetlinkRequest
	for _, b := range bindings {
		for _, addr := range b.outdated {
			request := addressRequest(unix.RTM_DELADDR, 0, addr)
			request.AddData(nl.NewRtAttr(unix.IFA_ADDRESS, addr.IP)) // only then does the kernel compare the prefix length
			requests = append(requests, request)
		}
	}
	_, _ = transact(requests)
}

// dependsOn reports whether the prefix length of a bound VIP would change if the host had ip as its own address.
func (b *Binder) dependsOn(ip netip.Addr) bool {
	last := b.renewal.Load()
	return last != nil && slices.ContainsFunc(last.planned, func(p binding) bool { return isPrimaryCandidate(p.addr) && p.vip.Prefix.Contains(ip) })
}
