package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// uplinkRate is in bytes per second. It is low so that filling the link costs little CPU time.
	uplinkRate = 500_000
	// uploadPacket is the size of the upload's frames, of which 42 bytes are headers.
	uploadPacket = 1500
)

// SaturateUplink limits what the host sends, and fills that rate with an upload until repair is called. Like TCP, the
// upload keeps a window of packets under way. They wait in the queue of eth0, and so each other packet that the host
// sends waits for the time queue. No packet is lost.
func (h *Host) SaturateUplink(queue time.Duration) (repair func() error, err error) {
	var sender, receiver *net.UDPConn
	err = h.lab.Balancer.Within(func() (err error) {
		receiver, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(balancerAddress, 0)))
		return err
	})
	if err != nil {
		return nil, err
	}
	h.lab.onClose(func() { _ = receiver.Close() })
	err = h.Within(func() (err error) {
		sender, err = net.DialUDP("udp", nil, receiver.LocalAddr().(*net.UDPAddr))
		return err
	})
	if err != nil {
		return nil, err
	}
	h.lab.onClose(func() { _ = sender.Close() })

	window := int(queue.Seconds() * uplinkRate / uploadPacket)
	// The kernel counts a packet's overhead against the buffers too. ARP has a short queue, which would drop the first window.
	err = errors.Join(forceBuffers(4*window*uploadPacket, sender, receiver), h.IP(h.lab.Balancer.neighbour()),
		h.tc("add", "tbf", "rate", fmt.Sprintf("%dbps", uplinkRate), "burst", "3000", "latency", "10s"))
	if err != nil {
		return nil, fmt.Errorf("saturate the uplink of %s: %w", h.Name, err)
	}
	go upload(sender, receiver, window)
	return func() error {
		return errors.Join(receiver.Close(), h.tc("replace", "tbf", "rate", "10gbit", "burst", "10mb", "latency", "10s"))
	}, nil
}

// upload sends a window of packets, and then another for each that arrives, until the receiver is closed.
func upload(sender, receiver *net.UDPConn, window int) {
	packet := make([]byte, uploadPacket-42)
	for range window {
		_, _ = sender.Write(packet) // the host may have crashed
	}
	for {
		if _, err := receiver.Read(packet); err != nil {
			return
		}
		_, _ = sender.Write(packet)
	}
}

// forceBuffers sets the buffers of sockets, whatever the machine's limits are.
func forceBuffers(size int, conns ...*net.UDPConn) (err error) {
	for _, conn := range conns {
		raw, failure := conn.SyscallConn()
		if failure != nil {
			return failure
		}
		failure = raw.Control(func(fd uintptr) {
			for _, option := range []int{unix.SO_SNDBUFFORCE, unix.SO_RCVBUFFORCE} {
				err = errors.Join(err, unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, option, size))
			}
		})
		if failure != nil {
			return failure
		}
	}
	return err
}

// tc adds or replaces the queue of eth0. Deleting it would drop the packets that wait.
func (h *Host) tc(verb string, qdisc ...string) error {
	_, err := h.Run(context.Background(), append([]string{"tc", "qdisc", verb, "dev", "eth0", "root", "handle", "1:"}, qdisc...)...)
	return err
}
