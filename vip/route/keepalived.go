package route

import (
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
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
