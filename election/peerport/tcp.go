package peerport

import (
	"context"
	"net"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// This file creates the TCP sockets between hosts. Its options make a broken path show as an error within seconds,
// where the kernel's defaults would keep a dead connection for minutes. No lease depends on these timeouts.

const (
	// maxSegmentSize is the TCP maximum segment size between members, in bytes. It
	// avoids MTU black holes, where a switch silently drops packets that are too
	// large for it (RFC 2923 §2.1). With headers, a packet stays below IPv6's
	// minimum MTU of 1280 bytes (RFC 8200 §5).
	maxSegmentSize = 1200

	// A crashed host does not close its connections. They time out when data
	// stays unacknowledged for userTimeout (TCP_USER_TIMEOUT, tcp(7)). On an idle
	// connection, the kernel sends a keepalive probe every keepAliveInterval.
	userTimeout       = 15 * time.Second
	keepAliveInterval = 5 * time.Second
)

func keepAlive() net.KeepAliveConfig {
	return net.KeepAliveConfig{Enable: true, Idle: keepAliveInterval, Interval: keepAliveInterval, Count: int(userTimeout / keepAliveInterval)}
}

// Listen listens for peers on this host's node address.
func Listen(ctx context.Context, address netip.AddrPort) (net.Listener, error) {
	c := net.ListenConfig{Control: setSocketOptions, KeepAliveConfig: keepAlive()} // accepted connections inherit the options
	return c.Listen(ctx, "tcp", address.String())
}

// DialFrom returns a Dialer that uses this host's node IP as the source address. The kernel might choose another one,
// and the peer would then limit the connection's handshake like that of an unauthenticated client.
func DialFrom(own netip.Addr) Dialer {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: own.AsSlice()}, Control: setSocketOptions, KeepAliveConfig: keepAlive()}
	return func(ctx context.Context, address string) (net.Conn, error) { return d.DialContext(ctx, "tcp", address) }
}

// setSocketOptions sets the options of a socket before the socket connects or listens.
func setSocketOptions(_, _ string, conn syscall.RawConn) error {
	var err error
	failed := conn.Control(func(fd uintptr) {
		if err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG, maxSegmentSize); err == nil {
			err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(userTimeout.Milliseconds()))
		}
	})
	if failed != nil {
		return failed
	}
	return err
}
