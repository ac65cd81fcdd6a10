package vip

import (
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip/lan"
)

// Carrier returns an error if the interface of an address has no carrier, unless the address has
// IgnoreCarrier. Such an address can be bound, but no neighbour reaches it. An interface that is missing
// is left to [Binder.Bindable].
func (b *Binder) Carrier() error {
	seen := make(map[string]bool)
	for _, a := range b.Config().Addresses {
		if a.IgnoreCarrier || seen[a.Interface] {
			continue
		}
		seen[a.Interface] = true
		if link, err := netlink.LinkByName(a.Interface); err == nil && !lan.HasCarrier(link.Attrs()) {
			return hint.New(a.Interface+" has no carrier", "check the cable and the switch port, or set track_carrier: false under vip")
		}
	}
	return nil
}

// CheckInterfaces returns an error for the first address that can be bound on its interface, but that
// neighbours would not find or follow there. The hint names the interface to use.
func CheckInterfaces(cfg Config) error {
	all, err := netstate.Addresses(0, 0, nil)
	if err != nil {
		return fmt.Errorf("list addresses: %w", explainNetlink(err))
	}
	isVIP := among(addresses(cfg))
	own := slices.DeleteFunc(all, func(addr netlink.Addr) bool {
		ip := prefixOf(addr).Addr()
		return isVIP(ip) || isLinkLocal(ip) || (lan.MayBeVIP(addr) && !prefixOf(addr).IsSingleIP())
	})
	for _, a := range cfg.Addresses {
		link, err := usableLink(a)
		if err != nil {
			return cannotBind(a, err)
		}
		if err := checkPort(link); err != nil {
			return err
		}
		if !cfg.Announce || !lan.HasNeighbours(link.Attrs()) { // delivery does not depend on ARP
			continue
		}
		if err := checkSubnet(a.Prefix.Addr(), link, own); err != nil {
			return err
		}
		if err := checkARP(a.Prefix.Addr(), link.Attrs().Name); err != nil {
			return err
		}
	}
	return nil
}

// checkPort rejects a port of a bridge, bond or similar, whose master receives
// all its traffic.
func checkPort(link netlink.Link) error {
	top := link
	for top.Attrs().MasterIndex != 0 {
		master, err := netlink.LinkByIndex(top.Attrs().MasterIndex)
		if err != nil {
			return fmt.Errorf("find the master of %s: %w", top.Attrs().Name, explainNetlink(err))
		}
		if _, vrf := master.(*netlink.Vrf); vrf {
			break
		}
		top = master
	}
	if top == link {
		return nil
	}
	name := link.Attrs().Name
	master := top.Attrs().Name
	advice := "set interface: " + master
	if top.Type() == "openvswitch" { // the master is the datapath, which is not a usable interface
		advice = fmt.Sprintf("set interface to the bridge that `ovs-vsctl port-to-br %s` prints", name)
	}
	return hint.New(fmt.Sprintf("%s is a port of %s, which takes the packets that arrive there", name, master), advice)
}

// checkSubnet rejects an interface that is only in other subnets while another
// one is in that of ip. An interface without addresses is accepted, since it
// may be a second one on the same segment.
func checkSubnet(ip netip.Addr, link netlink.Link, own []netlink.Addr) error {
	numbered := false
	var better netlink.Addr
	for _, addr := range own {
		prefix := prefixOf(addr)
		here := addr.LinkIndex == link.Attrs().Index
		switch {
		case here && prefix.Contains(ip):
			return nil
		case here:
			numbered = numbered || prefix.Addr().Is4() == ip.Is4()
		case prefix.Contains(ip) && prefix.Bits() > prefixOf(better).Bits():
			better = addr
		}
	}
	if !numbered || better.IPNet == nil {
		return nil
	}
	other, err := netlink.LinkByIndex(better.LinkIndex)
	if err != nil || !lan.HasNeighbours(other.Attrs()) || other.Attrs().MasterIndex != link.Attrs().MasterIndex { // in another VRF
		return nil //nolint:nilerr // a link that has gone is no better one
	}
	return hint.New(fmt.Sprintf("the subnet of %s, %s, is on %s and not on %s, so its neighbours would miss a failover",
		ip, prefixOf(better).Masked(), other.Attrs().Name, link.Attrs().Name), "set interface: "+other.Attrs().Name)
}

// checkARP refuses a link on which the kernel answers no ARP request (arp_ignore in ip-sysctl).
func checkARP(ip netip.Addr, link string) error {
	for _, name := range []string{"all", link} {
		if ip.Is4() && sysctl("ipv4/conf/"+name+"/arp_ignore") == "8" {
			return hint.New("this host answers no ARP request on "+link,
				"run `sysctl -w net.ipv4.conf."+strings.ReplaceAll(name, ".", "/")+".arp_ignore=0`, or set announce: false behind a load balancer")
		}
	}
	return nil
}

// sysctl returns a value below /proc/sys/net; "" if it can't be read.
func sysctl(path string) string {
	value, _ := os.ReadFile("/proc/sys/net/" + path)
	return strings.TrimSpace(string(value))
}
