package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// What a busy host has at full size, and the names of these counts.
const (
	busySockets    = 200_000 // and as many conntrack entries
	busyRoutes     = 500_000
	busyInterfaces = 500

	socketCount    = "TCP sockets"
	conntrackCount = "conntrack entries"
	routeCount     = "routes"
	interfaceCount = "interfaces"
)

// ballast is the state of a host that has nothing to do with the VIP. It changes no setting outside
// the host's network namespace.
type ballast struct {
	host                   *lab.Host
	sockets, routes, pairs int
}

// grow adds state up to a share of the full size.
func (b *ballast) grow(ctx context.Context, share float64) error {
	if share == 0 {
		return nil
	}
	var lines []string
	for ; b.pairs < max(1, int(share*busyInterfaces/2)); b.pairs++ {
		lines = append(lines, fmt.Sprintf("link add a%[1]d up type veth peer name b%[1]d\nlink set b%[1]d up", b.pairs))
	}
	for ; b.routes < int(share*busyRoutes); b.routes++ {
		lines = append(lines, fmt.Sprintf("route add %d.%d.%d.0/24 via 10.11.12.99 proto bird", 20+b.routes>>16, byte(b.routes>>8), byte(b.routes)))
	}
	added := make(chan error)
	go func() { added <- b.host.IP(lines...) }()
	return errors.Join(b.addSockets(ctx, int(share*busySockets)), <-added)
}

func (b *ballast) addSockets(ctx context.Context, want int) error {
	const tracking = `nft 'add table ip ballast; add chain ip ballast out { type filter hook output priority 0; }; ` +
		`add rule ip ballast out ct state invalid counter' &&
		sysctl -q net.netfilter.nf_conntrack_udp_timeout=3600 && sysctl -n net.netfilter.nf_conntrack_max`
	most, err := numberFrom(ctx, b.host, tracking)
	if err != nil {
		return err
	}
	for want = min(want, most-4*vipClients); b.sockets < want; { // a full table would drop the clients' packets
		n := min(socketsPerProcess, want-b.sockets)
		if _, err := startRole(ctx, b.host, ballastRole, n); err != nil {
			return err
		}
		b.sockets += n
	}
	return nil
}

// count asks the kernel what the host has.
func (b *ballast) count(ctx context.Context) (observation, error) {
	seen := observation{}
	for name, line := range map[string]string{
		socketCount:    `awk '$1 == "TCP:" {print $3}' /proc/net/sockstat`,
		conntrackCount: "sysctl -n net.netfilter.nf_conntrack_count",
		routeCount:     "ip -4 route | wc -l",
		interfaceCount: "ip -o link | wc -l",
	} {
		n, err := numberFrom(ctx, b.host, line)
		if err != nil {
			return nil, err
		}
		seen[name] = float64(n)
	}
	return seen, nil
}

// changeLinks takes a link down or up each second, until the returned function is called.
func (b *ballast) changeLinks(ctx context.Context) (stop func() error) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error)
	go func() {
		var err error
		for i := 0; b.pairs > 0 && err == nil && ctx.Err() == nil; i++ {
			err = b.host.IP("link set a0 " + []string{"down", "up"}[i%2])
			lab.Pause(ctx, time.Second)
		}
		ended <- err
	}()
	return func() error {
		cancel()
		return <-ended
	}
}
