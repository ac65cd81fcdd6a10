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

// MeasureThroughput returns the bytes per second that one TCP connection carries from the client
// to an address of h. One thread sends and receives, and the kernel forwards the packets on that
// thread too. So the result depends on the CPU time of the whole path, and not on the scheduler.
func (l *Lab) MeasureThroughput(ctx context.Context, h *Host, to netip.Addr, length time.Duration) (float64, error) {
	var listener *net.TCPListener
	err := h.ns.within(func() (err error) {
		listener, err = net.ListenTCP("tcp4", net.TCPAddrFromAddrPort(netip.AddrPortFrom(to, 0)))
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("listen on %s: %w", h, err)
	}
	defer listener.Close()
	sender, err := l.Client.dialer(5*time.Second, nil)(ctx, "tcp4", listener.Addr().String())
	if err != nil {
		return 0, err
	}
	defer sender.Close()
	if err := listener.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return 0, err
	}
	receiver, err := listener.AcceptTCP()
	if err != nil {
		return 0, err
	}
	defer receiver.Close()
	if _, err := pump(sender.(*net.TCPConn), receiver, length/5); err != nil { // slow start
		return 0, err
	}
	return pump(sender.(*net.TCPConn), receiver, length)
}

// pump alternates between writing and reading without ever blocking, and returns the bytes read
// per second.
func pump(sender, receiver *net.TCPConn, length time.Duration) (float64, error) {
	buffer, received, began := make([]byte, 256<<10), 0, time.Now()
	for time.Since(began) < length {
		if _, err := atOnce(sender, unix.Write, buffer[:len(buffer)/2]); err != nil {
			return 0, fmt.Errorf("send: %w", err)
		}
		n, err := atOnce(receiver, unix.Read, buffer)
		if err != nil {
			return 0, fmt.Errorf("receive: %w", err)
		}
		received += n
	}
	return float64(received) / time.Since(began).Seconds(), nil
}

// atOnce reads or writes as much as is possible without waiting.
func atOnce(conn *net.TCPConn, call func(fd int, b []byte) (int, error), b []byte) (n int, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var failure error
	err = raw.Control(func(fd uintptr) { n, failure = call(int(fd), b) })
	if errors.Is(failure, unix.EAGAIN) || errors.Is(failure, unix.EINTR) {
		return 0, err
	}
	return n, errors.Join(err, failure)
}
