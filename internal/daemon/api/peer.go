package api

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/control"
)

// lookup returns the addresses of a host name. network is "ip4" or "ip6".
type lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)

// peerAddress resolves peer, an IP address or host name with an optional port,
// to IP:PORT. The result must be in the same address family as own, this host's
// node IP.
func peerAddress(ctx context.Context, peer string, own netip.Addr, resolve lookup) (string, error) {
	const example = "vipd join 10.11.12.4, with the token that `vipd token create` has printed there"
	if strings.Contains(peer, "/") {
		return "", control.UsageError(example, "%q is neither an address nor the name of a host", peer)
	}
	host := peer
	port := fmt.Sprint(rpc.DefaultPort)
	if h, p, err := net.SplitHostPort(peer); err == nil {
		host = h
		port = p
	}
	host = strings.Trim(host, "[]")
	if host == "" || strings.Contains(host, " ") {
		return "", control.UsageError(example, "%q is neither an address nor the name of a host", peer)
	}
	family := "ip6"
	version := 6
	if own.Is4() {
		family = "ip4"
		version = 4
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		if ip, err = resolveHost(ctx, family, host, own, resolve); err != nil {
			return "", control.UsageError("name the address of a member: "+example, "%q has no IPv%d address here: %v", host, version, err)
		}
	}
	ip = ip.Unmap()
	if ip.Is4() != own.Is4() {
		return "", control.UsageError(fmt.Sprintf("name its IPv%d address; all hosts of a cluster reach each other over one version of IP", version),
			"%s can't be reached from node.address, %s, which is of the other version of IP", ip, own)
	}
	address, err := netip.ParseAddrPort(net.JoinHostPort(ip.String(), port))
	if err != nil {
		return "", control.UsageError(example, "%q is not a port", port)
	}
	return address.String(), nil
}

// resolveHost looks up a host name. It skips loopback addresses, which a host's
// own name often has, unless own is one too.
func resolveHost(ctx context.Context, family, host string, own netip.Addr, resolve lookup) (netip.Addr, error) {
	found, err := resolve(ctx, family, host)
	if err != nil {
		return netip.Addr{}, err
	}
	for _, ip := range found {
		if ip.IsLoopback() == own.IsLoopback() {
			return ip, nil
		}
	}
	return netip.Addr{}, fmt.Errorf("the name is that of %v", found)
}
