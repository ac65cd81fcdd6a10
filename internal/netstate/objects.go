package netstate

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Links lists the interfaces, with their index, names, alias, type, hardware address, master, XDP attachment and
// raw flags. Of the other flags, only up and loopback are set.
func Links() ([]netlink.Link, error) {
	const skipStatistics = 1 << 3 // RTEXT_FILTER_SKIP_STATS
	q := query{unix.RTM_GETLINK, make([]byte, unix.SizeofIfInfomsg), []*nl.RtAttr{nl.NewRtAttr(unix.IFLA_EXT_MASK, nl.Uint32Attr(skipStatistics))}}
	return list(q, LinkKey, func(header, data []byte) (netlink.Link, bool) {
		l := &netlink.GenericLink{Index: int(number(header[4:])), RawFlags: number(header[8:])}
		if l.RawFlags&unix.IFF_UP != 0 {
			l.Flags |= net.FlagUp
		}
		if l.RawFlags&unix.IFF_LOOPBACK != 0 {
			l.Flags |= net.FlagLoopback
		}
		for kind, value := range attributes(data) {
			decodeLink(l, kind, value)
		}
		return l, true
	})
}

// LinkKey identifies an interface for [Complete].
func LinkKey(l netlink.Link) int { return l.Attrs().Index }

func decodeLink(l *netlink.GenericLink, kind uint16, value []byte) {
	switch kind {
	case unix.IFLA_IFNAME:
		l.Name = unix.ByteSliceToString(value)
	case unix.IFLA_IFALIAS:
		l.Alias = unix.ByteSliceToString(value)
	case unix.IFLA_ADDRESS:
		if len(bytes.Trim(value, "\x00")) > 0 {
			l.HardwareAddr = bytes.Clone(value)
		}
	case unix.IFLA_MASTER:
		l.MasterIndex = int(number(value))
	case unix.IFLA_LINKINFO:
		l.LinkType = unix.ByteSliceToString(Attribute(value, unix.IFLA_INFO_KIND))
	case unix.IFLA_XDP:
		attached := Attribute(value, unix.IFLA_XDP_ATTACHED)
		l.Xdp = &netlink.LinkXdp{Attached: len(attached) > 0 && attached[0] != 0}
	case unix.IFLA_PROP_LIST:
		for _, name := range attributes(value) {
			l.AltNames = append(l.AltNames, unix.ByteSliceToString(name))
		}
	}
}

// Addresses lists the addresses of a family and an interface that wanted accepts. Each of the three may be zero
// for all. An address with a peer has the prefix length of a host.
func Addresses(family uint8, index int, wanted func(netip.Addr) bool) ([]netlink.Addr, error) {
	header := binary.NativeEndian.AppendUint32([]byte{family, 0, 0, 0}, uint32(index)) //nolint:gosec // an index is positive
	return list(query{unix.RTM_GETADDR, header, nil}, AddressKey, func(header, data []byte) (netlink.Addr, bool) {
		local := Attribute(data, unix.IFA_LOCAL)
		peer := Attribute(data, unix.IFA_ADDRESS)
		bits := int(header[1])
		if local == nil {
			local = peer
		} else if !bytes.Equal(local, peer) {
			bits = 8 * len(local)
		}
		ip, ok := netip.AddrFromSlice(local)
		otherFamily := family != 0 && header[0] != family
		otherLink := index != 0 && int(number(header[4:])) != index
		if !ok || otherFamily || otherLink || (wanted != nil && !wanted(ip)) {
			return netlink.Addr{}, false
		}
		a := netlink.Addr{
			IPNet: &net.IPNet{IP: ip.AsSlice(), Mask: net.CIDRMask(bits, ip.BitLen())}, LinkIndex: int(number(header[4:])), Scope: int(header[3]),
			Flags: int(header[2]) | int(number(Attribute(data, unix.IFA_FLAGS))), Label: unix.ByteSliceToString(Attribute(data, unix.IFA_LABEL)),
		}
		a.Broadcast = bytes.Clone(Attribute(data, unix.IFA_BROADCAST))
		if times := Attribute(data, unix.IFA_CACHEINFO); len(times) >= 8 {
			a.PreferedLft = int(number(times))
			a.ValidLft = int(number(times[4:]))
		}
		return a, true
	})
}

// AddressKey identifies an address for [Complete].
func AddressKey(a netlink.Addr) string { return fmt.Sprint(a.LinkIndex, " ", a.IPNet) }

// Neighbours lists the neighbour cache of an interface, with each entry's family, state and addresses.
func Neighbours(index int) ([]netlink.Neigh, error) {
	onLink := nl.NewRtAttr(unix.NDA_IFINDEX, nl.Uint32Attr(uint32(index))) //nolint:gosec // an index is positive
	q := query{unix.RTM_GETNEIGH, make([]byte, unix.SizeofNdMsg), []*nl.RtAttr{onLink}}
	key := func(n netlink.Neigh) string { return string(n.IP) + string(n.HardwareAddr) }
	return list(q, key, func(header, data []byte) (netlink.Neigh, bool) {
		return netlink.Neigh{
			LinkIndex: index, Family: int(header[0]), State: int(binary.NativeEndian.Uint16(header[8:])),
			IP: bytes.Clone(Attribute(data, unix.NDA_DST)), HardwareAddr: bytes.Clone(Attribute(data, unix.NDA_LLADDR)),
		}, index == 0 || int(number(header[4:])) == index
	})
}

// Unfiltered returns the indexes of interfaces that are known to have neither an ingress nor a clsact qdisc, and
// so no filters there.
func Unfiltered() (map[int]bool, error) {
	links := make(map[int]bool)
	err := query{unix.RTM_GETQDISC, make([]byte, nl.SizeofTcMsg), nil}.each(func(header, _ []byte) bool {
		index := int(number(header[4:]))
		without, seen := links[index]
		links[index] = (without || !seen) && number(header[12:]) != netlink.HANDLE_INGRESS
		return true
	})
	if err != nil {
		return nil, err
	}
	return links, nil
}

// IngressQdisc reports whether an interface has the ingress qdisc, and whether that has a shared block of filters.
func IngressQdisc(index int) (found, shared bool, err error) {
	err = query{unix.RTM_GETQDISC, make([]byte, nl.SizeofTcMsg), nil}.each(func(header, data []byte) bool {
		if int(number(header[4:])) != index || number(header[12:]) != netlink.HANDLE_INGRESS {
			return true
		}
		found = unix.ByteSliceToString(Attribute(data, nl.TCA_KIND)) == "ingress"
		shared = Attribute(data, nl.TCA_INGRESS_BLOCK) != nil
		return false
	})
	return found, shared, err
}

// Route is a route, with the gateway of a single next hop.
type Route struct {
	To              netip.Prefix
	Gateway, Source netip.Addr
	Table, Metric   uint32
	Link            uint32 // the index of the interface
}

// RouteFilter selects routes. Zero matches all, except for Family.
type RouteFilter struct {
	Family, Protocol, Type uint8
	Table                  uint32
}

// matches reports whether a message has such a route. A kernel without IPv6 answers with IPv4.
func (f RouteFilter) matches(header, data []byte) bool {
	protocol := f.Protocol == 0 || header[5] == f.Protocol
	kind := f.Type == 0 || header[7] == f.Type
	table := f.Table == 0 || number(Attribute(data, unix.RTA_TABLE)) == f.Table
	return header[0] == f.Family && protocol && kind && table
}

// EachRoute passes the matching routes to take, until that returns false. The kernel still walks each table that
// matches.
func EachRoute(f RouteFilter, take func(Route) bool) error {
	q := query{kind: unix.RTM_GETROUTE, header: []byte{f.Family, 0, 0, 0, 0, f.Protocol, 0, f.Type, 0, 0, 0, 0}}
	if f.Table != 0 {
		q.attributes = append(q.attributes, nl.NewRtAttr(unix.RTA_TABLE, nl.Uint32Attr(f.Table)))
	}
	err := q.each(func(header, data []byte) bool {
		address := func(kind uint16) netip.Addr {
			ip, _ := netip.AddrFromSlice(Attribute(data, kind))
			return ip
		}
		to := address(unix.RTA_DST)
		switch {
		case !f.matches(header, data), number(header[8:])&unix.RTM_F_CLONED != 0:
			return true
		case !to.IsValid() && f.Family == unix.AF_INET:
			to = netip.IPv4Unspecified()
		case !to.IsValid():
			to = netip.IPv6Unspecified()
		}
		return take(Route{
			netip.PrefixFrom(to, int(header[1])), address(unix.RTA_GATEWAY), address(unix.RTA_PREFSRC),
			number(Attribute(data, unix.RTA_TABLE)), number(Attribute(data, unix.RTA_PRIORITY)), number(Attribute(data, unix.RTA_OIF)),
		})
	})
	if errors.Is(err, unix.ENOENT) { // the table has never had a route
		return nil
	}
	return err
}
