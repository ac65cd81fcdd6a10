package lan

import (
	"net"
	"net/netip"
	"os"
	"time"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"
)

// EchoConn pings one host. Ask and Answer may be called concurrently, by one
// goroutine each.
type EchoConn struct {
	*net.IPConn
	isIPv6 bool
	packet [1 << 16]byte // receive buffer for Answer
}

// DialEcho returns a Conn from the local address own to peer. Both must be of the
// same IP version.
func DialEcho(own, peer netip.Addr) (*EchoConn, error) {
	network := "ip4:icmp"
	if peer.Is6() {
		network = "ip6:ipv6-icmp"
	}
	conn, err := net.DialIP(network, &net.IPAddr{IP: own.AsSlice()}, &net.IPAddr{IP: peer.AsSlice()})
	if err != nil {
		return nil, err
	}
	return &EchoConn{IPConn: conn, isIPv6: peer.Is6()}, nil
}

// id returns this process's echo identifier, as in ping(8).
func id() int { return os.Getpid() & 0xffff }

// Ask sends an echo request with size bytes of data and the sequence number seq
// modulo 65536.
func (c *EchoConn) Ask(seq, size int) error {
	request := icmp.Message{Type: ipv4.ICMPTypeEcho, Body: &icmp.Echo{ID: id(), Seq: seq & 0xffff, Data: make([]byte, size)}}
	if c.isIPv6 {
		request.Type = ipv6.ICMPTypeEchoRequest
	}
	packet, err := request.Marshal(nil) // the kernel computes the checksum of ICMPv6
	if err != nil {
		return err
	}
	_, err = c.Write(packet)
	return err
}

// Answer waits for an echo reply and returns its sequence number and data size.
// It fails at the connection's deadline.
func (c *EchoConn) Answer() (seq, size int, err error) {
	for {
		n, _, err := c.ReadFrom(c.packet[:])
		if err != nil {
			return 0, 0, err
		}
		if echo, ok := c.echo(c.packet[:n]); ok {
			return echo.Seq, len(echo.Data), nil
		}
	}
}

// echo parses message if it is an echo reply for this process.
func (c *EchoConn) echo(message []byte) (*icmp.Echo, bool) {
	protocol := unix.IPPROTO_ICMP
	reply := icmp.Type(ipv4.ICMPTypeEchoReply)
	if c.isIPv6 {
		protocol = unix.IPPROTO_ICMPV6
		reply = ipv6.ICMPTypeEchoReply
	}
	m, err := icmp.ParseMessage(protocol, message)
	if err != nil || m.Type != reply {
		return nil, false
	}
	echo, ok := m.Body.(*icmp.Echo)
	return echo, ok && echo.ID == id()
}

const (
	tries = 5 // enough to rule out random loss
	wait  = 500 * time.Millisecond
)

// answers reports whether the peer replies to any of several requests with size
// bytes of data. A packet that exceeds the known path MTU counts as answered,
// because TCP would not send it.
func (c *EchoConn) answers(size int) bool {
	for seq := range tries {
		_ = c.SetDeadline(time.Now().Add(wait)) // can't fail on an open socket
		if err := c.Ask(seq, size); isTooLarge(err) {
			return true
		}
		for {
			_, got, err := c.Answer()
			if err != nil {
				break
			}
			if got == size {
				return true
			}
		}
	}
	return false
}
