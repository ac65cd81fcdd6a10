package vip

import (
	"errors"
	"net"
	"net/netip"

	"github.com/mdlayher/packet"
	"github.com/vishvananda/netlink"
	"golang.org/x/net/bpf"

	"github.com/vipd/vipd/vip/lan"
)

// segment is an interface on which neighbours resolve VIPs by ARP or by
// neighbour discovery. All its addresses share one packet socket, since the
// kernel takes milliseconds to close one (synchronize_net in
// net/packet/af_packet.c).
type segment struct {
	link   string // interface name
	index  int
	mac    [6]byte // the interface's MAC address
	is6    bool
	router bool // the interface forwards IPv6
	addrs  []netip.Addr
}

// segments groups the addresses into segments. It skips interfaces that are
// missing, down or without neighbours.
func segments(addresses []Address) ([]*segment, error) {
	type key struct {
		link string
		is6  bool
	}
	found := make(map[key]*segment)
	var inOrder []*segment
	for _, a := range addresses {
		k := key{a.Interface, a.Prefix.Addr().Is6()}
		s, known := found[k]
		if !known {
			var err error
			if s, err = newSegment(a); err != nil {
				return nil, err
			}
			found[k] = s
			if s != nil {
				inOrder = append(inOrder, s)
			}
		}
		if s != nil {
			s.addrs = append(s.addrs, a.Prefix.Addr())
		}
	}
	return inOrder, nil
}

// newSegment returns an empty segment for a VIP's interface, or nil if that has
// no neighbours.
func newSegment(a Address) (*segment, error) {
	link, err := netlink.LinkByName(a.Interface)
	if _, missing := errors.AsType[netlink.LinkNotFoundError](err); missing {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	attrs := link.Attrs()
	if !lan.HasNeighbours(attrs) || attrs.Flags&net.FlagUp == 0 {
		return nil, nil
	}
	s := &segment{link: a.Interface, index: attrs.Index, mac: [6]byte(attrs.HardwareAddr), is6: a.Prefix.Addr().Is6()}
	if s.is6 {
		forwarding := sysctl("ipv6/conf/" + attrs.Name + "/forwarding")
		s.router = forwarding != "" && forwarding != "0"
	}
	return s, nil
}

// listen opens a socket for ARP or IPv6 packets on the link. The socket receives what filter
// accepts.
func (s *segment) listen(filter ...bpf.Instruction) (*packet.Conn, error) {
	return lan.Listen(s.index, s.is6, filter)
}
