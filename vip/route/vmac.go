package route

import (
	"bytes"
	"errors"

	"github.com/vishvananda/netlink"

	"github.com/vipd/vipd/internal/netstate"
)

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
	addresses, err := netlink.AddrList(link, netlink.FAMILY_ALL)
	for _, a := range addresses {
		if !a.IP.IsLinkLocalUnicast() {
			return true
		}
	}
	return err != nil
}
