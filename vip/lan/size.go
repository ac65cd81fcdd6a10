package lan

import (
	"context"
	"errors"
	"net/netip"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"
)

// EchoSize is the default payload size of ping(8) in bytes.
const EchoSize = 56

// LostSize detects an MTU black hole between own and peer, where a switch
// silently drops large packets (RFC 2923 §2.1). It returns the path MTU if
// packets of that size are lost while small ones get through. It returns 0 if
// they are not, or if peer does not answer pings at all. It blocks for up to 5
// s or until ctx is done.
func LostSize(ctx context.Context, own, peer netip.Addr) (int, error) {
	conn, err := DialEcho(own, peer)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	overhead := ipv4.HeaderLen + 8
	if peer.Is6() {
		overhead = ipv6.HeaderLen + 8
	}
	largest, err := conn.disableFragmentation()
	if err != nil || !conn.answers(EchoSize) || conn.answers(largest-overhead) {
		return 0, err
	}
	return largest, nil
}

// disableFragmentation disables fragmentation on the connection (IP_MTU_DISCOVER,
// ip(7)) and returns the known path MTU.
func (c *EchoConn) disableFragmentation() (mtu int, err error) {
	level := unix.IPPROTO_IP
	discover := unix.IP_MTU_DISCOVER
	size := unix.IP_MTU
	if c.isIPv6 {
		level = unix.IPPROTO_IPV6
		discover = unix.IPV6_MTU_DISCOVER
		size = unix.IPV6_MTU
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}
	failed := raw.Control(func(fd uintptr) {
		if err = unix.SetsockoptInt(int(fd), level, discover, unix.IP_PMTUDISC_DO); err == nil {
			mtu, err = unix.GetsockoptInt(int(fd), level, size)
		}
	})
	return mtu, errors.Join(failed, err)
}

func isTooLarge(err error) bool { return errors.Is(err, unix.EMSGSIZE) }
