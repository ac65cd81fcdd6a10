package cutover

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"

	"github.com/vipd/vipd/internal/netstate"
)

// The IP protocols of adverts. With auth_type AH, an authentication header comes first.
const (
	protocolVRRP = 112
	protocolAH   = 51
)

// HearAdvert returns a channel that delivers the sender of each VRRP advert for one of the VIPs, until ctx ends. It
// listens as keepalived does, behind the firewall, so a keepalived that started here would hear that master too.
func HearAdvert(ctx context.Context, vips []netip.Addr, conf Conf) (<-chan string, error) {
	heard := make(chan string, 1)
	kinds := []struct {
		is6      bool
		protocol int
	}{{false, protocolVRRP}, {false, protocolAH}, {true, protocolVRRP}}
	for _, kind := range kinds {
		if !slices.ContainsFunc(vips, func(ip netip.Addr) bool { return ip.Is6() == kind.is6 }) {
			continue
		}
		conn, err := listenForAdverts(ctx, kind.is6, kind.protocol, conf.multicastGroups())
		if err != nil {
			return nil, fmt.Errorf("listen for VRRP adverts: %w", err)
		}
		context.AfterFunc(ctx, func() { _ = conn.Close() }) // it was only read
		go func() {
			packet := make([]byte, 1<<16)
			for {
				n, from, err := conn.ReadFrom(packet)
				if err != nil {
					return
				}
				if overlap(advertised(packet[:n], kind.is6, kind.protocol), vips) {
					select {
					case heard <- from.String():
					default:
					}
				}
			}
		}()
	}
	return heard, nil
}

func listenForAdverts(ctx context.Context, is6 bool, protocol int, groups []netip.Addr) (net.PacketConn, error) {
	network := "ip4:"
	if is6 {
		network = "ip6:"
	}
	links, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	conn, err := new(net.ListenConfig).ListenPacket(ctx, network+strconv.Itoa(protocol), "")
	if err != nil {
		return nil, err
	}
	join := ipv4.NewPacketConn(conn).JoinGroup
	if is6 {
		join = ipv6.NewPacketConn(conn).JoinGroup
	}
	for _, link := range links {
		if !hasRoutableAddress(link) { // a socket may join only 20 groups, and containers add many links
			continue
		}
		for _, group := range groups {
			if group.Is6() == is6 {
				_ = join(&link, &net.IPAddr{IP: group.AsSlice()}) // fails for a link without multicast
			}
		}
	}
	return conn, nil
}

func hasRoutableAddress(link net.Interface) bool {
	addresses, _ := link.Addrs() // the link may just have gone
	return slices.ContainsFunc(addresses, func(a net.Addr) bool {
		prefix, err := netip.ParsePrefix(a.String())
		return err == nil && prefix.Addr().IsGlobalUnicast()
	})
}

// advertised returns the addresses in an advert (RFC 3768 §5.1, RFC 9568 §5.1). One with priority 0 has none, since its
// sender is giving them up.
func advertised(packet []byte, is6 bool, protocol int) (found []netip.Addr) {
	if protocol == protocolAH { // RFC 4302 §2
		if len(packet) < 2 || packet[0] != protocolVRRP {
			return nil
		}
		packet = packet[min(len(packet), (int(packet[1])+2)*4):]
	}
	const (
		headerSize = 8
		advert     = 1
	)
	if len(packet) < headerSize || packet[0]&0xf != advert || packet[2] == 0 {
		return nil
	}
	size := net.IPv4len
	if is6 {
		size = net.IPv6len
	}
	for address := range slices.Chunk(packet[headerSize:], size) {
		if ip, whole := netip.AddrFromSlice(address); whole && len(found) < int(packet[3]) {
			found = append(found, ip)
		}
	}
	return found
}

// SpeaksVRRP reports whether a program in this network namespace has a socket for adverts. It needs no privilege.
func SpeaksVRRP() bool { return len(vrrpSockets()) > 0 }

func hasVRRPSocket(pids []int) bool {
	open, _ := openIn(pids, vrrpSockets()) // a process that has ended has none
	return len(open) > 0
}

// vrrpSockets has only their inodes. For a raw socket, the kernel lists the protocol as the local port.
func vrrpSockets() (found []netstate.Listener) {
	const (
		localAddress = 1
		inode        = 9
	)
	for _, table := range []string{"raw", "raw6"} {
		text, _ := os.ReadFile("/proc/thread-self/net/" + table) // IPv6 may be off
		for line := range strings.Lines(string(text)) {
			fields := strings.Fields(line)
			if len(fields) <= inode {
				continue
			}
			_, port, _ := strings.Cut(fields[localAddress], ":")
			protocol, _ := strconv.ParseUint(port, 16, 16) // 0 for the heading
			number, _ := strconv.ParseUint(fields[inode], 10, 32)
			if protocol == protocolVRRP || protocol == protocolAH {
				found = append(found, netstate.Listener{Inode: uint32(number)})
			}
		}
	}
	return found
}
