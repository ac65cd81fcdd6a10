package vip

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip/lan"
)

// Station is how this host appears to its neighbours on the interface of a VIP.
type Station struct {
	Interface string
	Carrier   bool
	// MACs are the hardware addresses with which the host may answer there: that of the interface, of
	// its master, and of its ports if it is a bond.
	MACs []string
}

// Stations describes each interface of the addresses that has neighbours.
func (b *Binder) Stations() ([]Station, error) {
	var stations []Station
	seen := make(map[string]bool)
	for _, a := range b.Config().Addresses {
		if seen[a.Interface] {
			continue
		}
		seen[a.Interface] = true
		link, err := netlink.LinkByName(a.Interface)
		if err != nil || !lan.HasNeighbours(link.Attrs()) {
			continue // Bindable reports a missing interface
		}
		s := Station{Interface: a.Interface, Carrier: lan.HasCarrier(link.Attrs())}
		if s.MACs, err = macsOf(link); err != nil {
			return nil, fmt.Errorf("list the hardware addresses of %s: %w", a.Interface, explainNetlink(err))
		}
		stations = append(stations, s)
	}
	return stations, nil
}

func macsOf(link netlink.Link) ([]string, error) {
	attrs := link.Attrs()
	macs := []string{attrs.HardwareAddr.String()}
	isBond := link.Type() == "bond" || link.Type() == "team"
	hasLocalParent := attrs.ParentIndex != 0 && attrs.NetNsID < 0
	if !isBond && attrs.MasterIndex == 0 && !hasLocalParent {
		return macs, nil
	}
	links, err := netstate.Links()
	bonds := make(map[int]bool) // balance-alb answers with the addresses of its ports, also for a VLAN on it
	for _, l := range links {
		if index := l.Attrs().Index; (l.Type() == "bond" || l.Type() == "team") && (index == attrs.Index || index == attrs.ParentIndex) {
			bonds[index] = true
		}
	}
	for _, l := range links {
		if a := l.Attrs(); lan.HasNeighbours(a) && (bonds[a.MasterIndex] || a.Index == attrs.MasterIndex) {
			macs = append(macs, a.HardwareAddr.String())
		}
	}
	slices.Sort(macs)
	return slices.Compact(macs), err
}

// InSubnet reports whether this host has an address in the subnet of a on its interface, or a is link-local.
func InSubnet(a Address) bool {
	ip := a.Prefix.Addr()
	return (isLinkLocal(ip) && indexOf(a.Interface) != 0) || slices.ContainsFunc(PrefixesOn(a.Interface), func(p netip.Prefix) bool { return p.Contains(ip) })
}

// PrefixesOn lists the addresses of an interface; none if it is missing or cannot be read. A VIP is listed as a host
// address, since its subnet is none of the host's own.
func PrefixesOn(name string) (prefixes []netip.Prefix) {
	if index := indexOf(name); index != 0 {
		own, _ := netstate.Addresses(0, index, nil)
		for _, addr := range own {
			p := prefixOf(addr)
			if lan.MayBeVIP(addr) {
				p = hostPrefix(p)
			}
			prefixes = append(prefixes, p)
		}
	}
	return prefixes
}

// Neighbours returns the hardware addresses in the kernel's neighbour cache for an interface. It sends nothing.
func Neighbours(name string) (macs []string, err error) {
	link, err := netlink.LinkByName(name)
	if err != nil {
		return nil, fmt.Errorf("find %s: %w", name, explainNetlink(err))
	}
	entries, err := netstate.Neighbours(link.Attrs().Index)
	if err != nil {
		return nil, fmt.Errorf("list the neighbours on %s: %w", name, explainNetlink(err))
	}
	for _, entry := range entries {
		macs = append(macs, entry.HardwareAddr.String())
	}
	return macs, nil
}

// Resolve asks once for the addresses, as a client would, and returns
// all replies. It waits 0.1 s per segment, or until enough returns true for the
// replies so far.
func Resolve(some []Address, enough func([]Owner) bool) ([]Owner, error) {
	asked, err := openProbers(some)
	defer closeAll(asked)
	if err != nil {
		return nil, err
	}
	var found []Owner
	for _, q := range asked {
		if err := q.send(nil); err != nil {
			return nil, fmt.Errorf("ask who has the VIPs on %s: %w", q.link, err)
		}
	}
	for _, q := range asked {
		deadline := time.Now().Add(lan.Timeout)
		for !enough(found) && len(found) < maxClaimants*len(some) {
			host := q.nextReply(nil, deadline)
			if host.MAC == nil {
				break
			}
			found = append(found, host)
		}
	}
	return found, nil
}

// stationsAt is a result of [Binder.Stations].
type stationsAt struct {
	stations    []Station
	cfg         *Config
	changeCount uint64
	made        time.Time
}

// RecallStations is like Stations, for a caller that runs Watch and asks every second. Like [Binder.Renew], it looks up
// the interfaces only after a change, or after 20 s. The caller must not modify the result.
func (b *Binder) RecallStations(changes *Changes) (_ []Station, err error) {
	next := stationsAt{cfg: b.cfg.Load(), changeCount: changes.count.Load(), made: time.Now()}
	if last := b.stations.Load(); last != nil && last.cfg == next.cfg && last.changeCount == next.changeCount && next.made.Sub(last.made) < fullCheckInterval {
		return last.stations, nil
	}
	if next.stations, err = b.Stations(); err == nil {
		b.stations.Store(&next)
	}
	return next.stations, err
}
