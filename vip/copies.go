package vip

import (
	"slices"

	"github.com/vishvananda/netlink"

	"github.com/vipd/vipd/vip/lan"
)

// A copy is a VIP that another program has put on an interface other than the configured one, as kube-proxy does on
// kube-ipvs0 and a real server of LVS on lo. A closed gate blocks it like the VIP itself.

// UnbindGated is [Binder.Unbind] for VIPs that a gate keeps covering. It leaves other programs' copies.
func (b *Binder) UnbindGated() error { return b.unbindExcept(isCopy(b.Config())) }

// UnbindUngated is [Binder.Unbind] for VIPs that are about to lose their gate. It leaves only the copies for which this
// host answers no neighbour.
func (b *Binder) UnbindUngated() error { return b.unbindExcept(isSilentCopy(b.Config())) }

// Copies divides [Binder.Present] into the copies that [Binder.UnbindGated] leaves, and the rest.
func (b *Binder) Copies() (copies, rest []string, err error) {
	cfg := b.Config()
	found, err := present(zoned(cfg))
	leaves := isCopy(cfg)
	for _, addr := range found {
		if leaves(addr) {
			copies = append(copies, describe(addr))
		} else {
			rest = append(rest, describe(addr))
		}
	}
	return copies, rest, err
}

// isCopy returns a function that reports whether a VIP in the kernel is a copy. One that vipd has bound is none, even on
// an interface that has been renamed or is no longer configured.
func isCopy(cfg Config) func(netlink.Addr) bool {
	return func(addr netlink.Addr) bool {
		prefix := prefixOf(addr)
		if lan.HasVIPForm(addr) {
			return false
		}
		return !slices.ContainsFunc(cfg.Addresses, func(a Address) bool {
			return a.Prefix.Addr() == prefix.Addr() && indexOf(a.Interface) == addr.LinkIndex
		})
	}
}

// isHiddenCopy is like isCopy, but only for a copy on an interface without neighbours. That is how a program asks for an
// address that it does not mean to announce.
func isHiddenCopy(cfg Config) func(netlink.Addr) bool {
	return func(addr netlink.Addr) bool {
		if !isCopy(cfg)(addr) {
			return false
		}
		link, err := netlink.LinkByIndex(addr.LinkIndex)
		return err == nil && !lan.HasNeighbours(link.Attrs())
	}
}

// isSilentCopy is like isHiddenCopy, but only for a copy that stays hidden without a gate. By default, Linux answers ARP
// for the addresses of all interfaces (ip-sysctl, arp_ignore).
func isSilentCopy(cfg Config) func(netlink.Addr) bool {
	return func(addr netlink.Addr) bool {
		ip := prefixOf(addr).Addr()
		if !isHiddenCopy(cfg)(addr) {
			return false
		}
		return ip.Is6() || ignoresARPForOthers("all") || slices.ContainsFunc(cfg.Addresses, func(a Address) bool {
			return a.Prefix.Addr() == ip && ignoresARPForOthers(a.Interface)
		})
	}
}

// ignoresARPForOthers reports whether an interface answers ARP at most for its own addresses.
func ignoresARPForOthers(link string) bool {
	return slices.Contains([]string{"1", "2", "8"}, sysctl("ipv4/conf/"+link+"/arp_ignore"))
}
