package lan

import (
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// longestVIPLifetime is in seconds. vipd binds a VIP for detect and at most 75 s, and renews it.
const longestVIPLifetime = 135

// Source returns the address from which this host asks for targets of one family on an interface, or the zero Addr if
// it has none there. That is never a VIP: the request would point the neighbours' caches at this host.
func Source(index int, targets []netip.Addr) netip.Addr {
	family := uint8(unix.AF_INET)
	if targets[0].Is6() {
		family = unix.AF_INET6
	}
	own, _ := netstate.Addresses(family, index, nil) // none after an error
	var first netip.Addr
	for _, a := range own {
		ip, _ := netip.AddrFromSlice(a.IP)
		if !isSettled(a) || slices.Contains(targets, ip) {
			continue
		}
		if a.Contains(targets[0].AsSlice()) {
			return ip
		}
		if !first.IsValid() || (ip.Is6() && ip.IsLinkLocalUnicast()) {
			first = ip
		}
	}
	return first
}

// isSettled reports whether an address is usable, and stays on this host.
func isSettled(a netlink.Addr) bool {
	return !MayBeVIP(a) && a.Flags&(unix.IFA_F_TENTATIVE|unix.IFA_F_DADFAILED) == 0
}

// MayBeVIP reports whether an address looks like one that a running vipd has bound, in any group or instance.
func MayBeVIP(a netlink.Addr) bool { return HasVIPForm(a) && a.ValidLft <= longestVIPLifetime }

// HasVIPForm reports whether an address has the attributes that vipd gives a VIP. A network manager's address from DHCP
// or SLAAC has a lifetime and no route too, but it has a broadcast address, or is checked for duplicates.
func HasVIPForm(a netlink.Addr) bool {
	if a.Flags&(unix.IFA_F_PERMANENT|unix.IFA_F_NOPREFIXROUTE) != unix.IFA_F_NOPREFIXROUTE {
		return false
	}
	switch ones, bits := a.Mask.Size(); {
	case ones == bits:
		return true
	case addressOf(a.IP).Is4():
		return a.Broadcast == nil
	}
	return a.Flags&unix.IFA_F_NODAD != 0 && a.PreferedLft == 0
}

// AddressBeside implements [Network].
func (Linux) AddressBeside(name string, vip netip.Addr) netip.Addr {
	link, err := ethernet(name)
	if err != nil || vip.IsLinkLocalUnicast() {
		return netip.Addr{}
	}
	own, _ := netstate.Addresses(0, link.Index, nil) // none after an error
	for _, a := range own {
		if ip := addressOf(a.IP); isSettled(a) && ip != vip && a.Contains(vip.AsSlice()) {
			return ip
		}
	}
	return netip.Addr{}
}
