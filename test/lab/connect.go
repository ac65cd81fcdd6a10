package lab

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// This file connects the clients of a load. Their timeouts are as short as a busy machine's scheduling delays, and
// [net.Dialer] fails once its timer has fired, even if the server answered in time. So the socket's state decides here.

// call connects to an IPv4 address and TCP port. It returns the own address and port of the connection also if nobody
// answered.
func (h *Host) call(address string, timeout time.Duration) (conn net.Conn, from netip.AddrPort, err error) {
	var socket int
	err = h.ns.within(func() (err error) {
		socket, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
		return err
	})
	if err != nil {
		return nil, from, fmt.Errorf("socket: %w", err)
	}
	file := os.NewFile(uintptr(socket), "client")
	defer file.Close() // conn has its own descriptor
	if from, err = bind(socket, h.Address); err != nil {
		return nil, from, fmt.Errorf("bind: %w", err)
	}
	if err := handshake(socket, netip.MustParseAddrPort(address), timeout); err != nil {
		return nil, from, fmt.Errorf("connect: %w", err)
	}
	conn, err = net.FileConn(file)
	return conn, from, err
}

// bind gives the socket an address and a free port, and returns both.
func bind(socket int, address netip.Addr) (netip.AddrPort, error) {
	if err := unix.Bind(socket, &unix.SockaddrInet4{Addr: address.As4()}); err != nil {
		return netip.AddrPort{}, err
	}
	name, err := unix.Getsockname(socket)
	if err != nil {
		return netip.AddrPort{}, err
	}
	return netip.AddrPortFrom(address, uint16(name.(*unix.SockaddrInet4).Port)), nil
}

// handshake connects a non-blocking socket. The timeout begins once the SYN is sent.
func handshake(socket int, to netip.AddrPort, timeout time.Duration) error {
	err := unix.Connect(socket, &unix.SockaddrInet4{Addr: to.Addr().As4(), Port: int(to.Port())})
	if !errors.Is(err, unix.EINPROGRESS) {
		return err
	}
	if err := awaitWritable(socket, time.Now().Add(timeout)); err != nil {
		return err
	}
	failure, err := unix.GetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_ERROR)
	if err == nil && failure != 0 {
		return unix.Errno(failure)
	}
	return err
}

// awaitWritable waits until the connect has ended. It looks at the socket also if the deadline has passed.
func awaitWritable(socket int, deadline time.Time) error {
	for {
		left := unix.NsecToTimespec(max(0, time.Until(deadline).Nanoseconds()))
		ready, err := unix.Ppoll([]unix.PollFd{{Fd: int32(socket), Events: unix.POLLOUT}}, &left, nil)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err == nil && ready == 0 {
			return os.ErrDeadlineExceeded
		}
		return err
	}
}
