package vip

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/vipd/vipd/vip/lan"
)

// maxAsked limits the VIPs of a group that [Served] and [Contest] ask for. Two clusters rarely share only later ones.
const maxAsked = 16

// Served is the duplicate check for VIPs that a load balancer or a router delivers, where [Binder.Owners] cannot tell.
// It returns a VIP and one of the TCP ports at which another machine accepts a connection, or the zero value. It takes
// no longer than that check.
func Served(ctx context.Context, cfg Config, ports []uint16) netip.AddrPort {
	routed := routedAddresses(cfg)
	ports = slices.Compact(slices.Sorted(slices.Values(ports)))
	accepted := make(chan netip.AddrPort, maxAsked*len(ports))
	var asking sync.WaitGroup
	for _, a := range routed[:min(len(routed), maxAsked)] {
		for _, port := range ports {
			asking.Go(func() {
				if at := netip.AddrPortFrom(a.Prefix.Addr(), port); isAcceptedElsewhere(ctx, at) {
					accepted <- at
				}
			})
		}
	}
	asking.Wait()
	close(accepted)
	return <-accepted
}

// routedAddresses returns the VIPs that want a duplicate check, and that no host announces on a link.
func routedAddresses(cfg Config) []Address {
	if cfg.NoDuplicateCheck {
		return nil
	}
	if !cfg.Announce {
		return cfg.Addresses
	}
	announced, _ := segments(cfg.Addresses) // Owners reports an error
	return slices.DeleteFunc(slices.Clone(cfg.Addresses), func(a Address) bool {
		return slices.ContainsFunc(announced, func(s *segment) bool { return s.link == a.Interface })
	})
}

// isAcceptedElsewhere tries several times, since the kernel would repeat a lost SYN only after a second.
func isAcceptedElsewhere(ctx context.Context, at netip.AddrPort) bool {
	dialer := net.Dialer{Timeout: lan.Timeout}
	for range Questions {
		conn, err := dialer.DialTCP(ctx, "tcp", netip.AddrPort{}, at)
		if err != nil {
			continue
		}
		_ = conn.Close() // nothing was sent
		// A host that has the VIP itself, as before a cutover, connects from it.
		return conn.LocalAddr().(*net.TCPAddr).AddrPort().Addr().Unmap() != at.Addr()
	}
	return false
}
