package route

import (
	"bytes"
	"errors"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// RemoveKeepalived deletes the copies of the set's entries that a killed keepalived has left. They would outlast this
// host's tenure. An entry that is not found is no error.
func (s Set) RemoveKeepalived() error {
	k, err := openKernel()
	if err != nil {
		return err
	}
	defer k.Close()
	const earlier = 112 // keepalived's number before the kernel had one
	for _, protocol := range []uint8{unix.RTPROT_KEEPALIVED, earlier} {
		for _, r := range s.Routes {
			r.removeCopy(k, protocol)
		}
		for _, r := range s.Rules {
			n := r.request()
			n.Protocol = protocol
			n.Priority = -1 // any, since keepalived counts across its instances
			_ = k.RuleDel(n)
		}
	}
	return nil
}

func (r Route) removeCopy(k *kernel, protocol uint8) {
	for _, hops := range r.parts() {
		if n, err := r.request(k, hops); err == nil {
			n.Protocol = netlink.RouteProtocol(protocol)
			n.Scope = netlink.SCOPE_NOWHERE // any
			_ = k.RouteDel(n)
		}
	}
}

// RemoveVMACs deletes the interfaces with a virtual router's MAC address (RFC 5798 §7.3) that have no VIP any more.
// It returns their names.
func RemoveVMACs() (names []string, _ error) {
	links, err := netstate.Links()
	for _, link := range links {
		mac := link.Attrs().HardwareAddr
		isVMAC := bytes.HasPrefix(mac, []byte{0, 0, 0x5e, 0, 1}) || bytes.HasPrefix(mac, []byte{0, 0, 0x5e, 0, 2})
		if link.Type() == "macvlan" && isVMAC && !isInUse(link) {
			err = errors.Join(err, netlink.LinkDel(link))
			names = append(names, link.Attrs().Name)
		}
	}
	return names, err
}

func isInUse(link netlink.Link) bool {
	addresses, err := netstate.Addresses(0, link.Attrs().Index, nil)
	for _, a := range addresses {
		if !a.IP.IsLinkLocalUnicast() {
			return true
		}
	}
	return err != nil
}
