package vip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// resolveAttempts is how often [ResolvePeers] asks for a silent neighbour after one change of its interface.
const resolveAttempts = 8

// ResolvePeers repeats the unanswered ARP requests and neighbour solicitations for the next hops to the peers
// when their interface changes, until ctx is done. peers also returns the time over which to spread the attempts.
//
// The kernel flushes an interface's neighbours when its carrier is lost. The next request is lost too, and the
// kernel repeats it only after a second, which may be longer than a lease.
func ResolvePeers(ctx context.Context, peers func() ([]netip.Addr, time.Duration)) error {
	socket, err := netstate.Subscribe(nil, unix.RTNLGRP_LINK)
	if err != nil {
		return fmt.Errorf("watch the interfaces: %w", explainNetlink(err))
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })() // ends Read
	buffer := make([]byte, maxMessageSize)
	left := 0
	for {
		n, err := socket.Read(buffer)
		due := errors.Is(err, os.ErrDeadlineExceeded)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && !due && !errors.Is(err, unix.ENOBUFS):
			return fmt.Errorf("watch the interfaces: %w", err)
		}
		addresses, span := peers()
		hops := nextHops(addresses)
		if !due {
			if err == nil && !changesAny(buffer[:n], hops) {
				continue
			}
			left = resolveAttempts
		}
		resolveAgain(hops)
		var next time.Time
		left--
		if left > 0 {
			next = time.Now().Add(span / resolveAttempts)
		}
		_ = socket.SetReadDeadline(next) // fails only on a closed socket, and so does Read
	}
}

// nextHops returns the neighbours through which the peers are reached, by interface index.
func nextHops(peers []netip.Addr) map[int][]net.IP {
	hops := make(map[int][]net.IP)
	for _, peer := range peers {
		routes, _ := netlink.RouteGet(peer.AsSlice()) // there is none while the interface is down
		for _, r := range routes {
			hop := r.Gw
			if hop == nil {
				hop = peer.AsSlice()
			}
			hops[r.LinkIndex] = append(hops[r.LinkIndex], hop)
		}
	}
	return hops
}

// changesAny reports whether the messages are about an interface of hops, or a port of one. While a peer has no
// route, any interface may be about to get it.
func changesAny(data []byte, hops map[int][]net.IP) bool {
	links := make(map[int]bool)
	for index := range hops {
		links[index] = true
	}
	messages, _ := syscall.ParseNetlinkMessage(data)
	return len(hops) == 0 || slices.ContainsFunc(messages, func(m syscall.NetlinkMessage) bool { return concerns(m, links) })
}

// resolveAgain restarts the resolution of the hops that await an answer. Deleting their entries would drop the
// packets that are queued there. After a failure, the kernel's own timer still applies.
func resolveAgain(hops map[int][]net.IP) {
	for index, ips := range hops {
		neighbours, _ := netstate.Neighbours(index)
		for _, n := range neighbours {
			if n.State == netlink.NUD_INCOMPLETE && slices.ContainsFunc(ips, n.IP.Equal) {
				entry := netlink.Neigh{LinkIndex: index, Family: n.Family, IP: n.IP, State: netlink.NUD_NONE}
				_ = netlink.NeighSet(&entry)
				entry.Flags = netlink.NTF_USE
				_ = netlink.NeighSet(&entry)
			}
		}
	}
}
