package peerport

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The loopback link carries packets of 64 KiB, so only the option keeps the packets small.
func TestConnectionsSendSmallPacketsAndNoticeAHostThatVanishes(t *testing.T) {
	for _, own := range []string{"127.0.0.1", "::1"} {
		t.Run(own, func(t *testing.T) {
			address := netip.AddrPortFrom(netip.MustParseAddr(own), 0)
			listener, err := Listen(t.Context(), address)
			if err != nil {
				t.Fatal(err)
			}
			defer listener.Close()
			called, err := DialFrom(address.Addr())(t.Context(), listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer called.Close()
			accepted, err := listener.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer accepted.Close()
			for name, conn := range map[string]net.Conn{"called": called, "accepted": accepted} {
				if size := option(t, conn, unix.IPPROTO_TCP, unix.TCP_MAXSEG); size > maxSegmentSize {
					t.Errorf("%s: sends up to %d bytes in a packet, want %d at most", name, size, maxSegmentSize)
				}
				if after := option(t, conn, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT); after != int(userTimeout/time.Millisecond) {
					t.Errorf("%s: waits %d ms for a host that is silent, want %s", name, after, userTimeout)
				}
				if option(t, conn, unix.SOL_SOCKET, unix.SO_KEEPALIVE) == 0 {
					t.Errorf("%s: a host that vanishes while nothing is under way is not noticed", name)
				}
			}
		})
	}
}

// option reads an option of a socket.
func option(t *testing.T, conn net.Conn, level, name int) (value int) {
	t.Helper()
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { value, err = unix.GetsockoptInt(int(fd), level, name) })
	}
	if err != nil {
		t.Fatal(err)
	}
	return value
}
