package setup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/diag"
)

// ResolvePeer resolves an IP address or host name, with an optional port. It prefers the address family of
// the request's address, or else IPv4.
func (r Request) ResolvePeer(ctx context.Context, peer string) (netip.AddrPort, error) {
	host, port, err := net.SplitHostPort(peer)
	if err != nil {
		host = strings.Trim(peer, "[]")
		port = strconv.Itoa(peerPort)
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 {
		return netip.AddrPort{}, invalid(diag.SetupBadFlag("the peer", peer, "write a member's address, as in 10.11.12.4 or 10.11.12.4:7601"))
	}
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	found = slices.DeleteFunc(found, netip.Addr.IsLoopback)
	if err != nil || len(found) == 0 {
		return netip.AddrPort{}, invalid(diag.SetupBadFlag("the peer", peer, "that does not resolve to another host; write a member's IP address"))
	}
	own, _, _ := parseAddress(r.Address) // derive reports an invalid one
	i := max(0, slices.IndexFunc(found, func(ip netip.Addr) bool { return ip.Unmap().Is6() == own.Is6() }))
	return netip.AddrPortFrom(found[i].Unmap(), uint16(number)), nil
}

// TryPeer checks that a member of the token's cluster answers at peer. It does not use the token up.
func TryPeer(ctx context.Context, own netip.Addr, peer netip.AddrPort, token trust.Token) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: own.AsSlice()}}
	conn, err := dialer.DialContext(ctx, "tcp", peer.String())
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		err = failed.Err
	}
	if err != nil {
		return diag.SetupPeerUnreachable(peer.String(), err.Error()).Err()
	}
	defer conn.Close()
	secure, _, err := trust.TLS{Now: time.Now}.Client(ctx, conn, trust.Join, trust.Keys{Root: token.Authority})
	if err != nil {
		return fmt.Errorf("%s: %w", peer, err)
	}
	_ = secure.Close() // nothing was sent
	return nil
}
