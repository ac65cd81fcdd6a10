package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/lab"
)

// One process may not open enough files for a busy host. So the command starts copies of itself,
// with a role and a number of sockets in their arguments.
const (
	ballastRole = "-hold-ballast"
	serverRole  = "-hold-clients"

	socketsPerProcess = 10_000
	serverPort        = 80
)

// startRole starts a copy of this program on a host, and waits until it is ready.
func startRole(ctx context.Context, h *lab.Host, role string, sockets int) (*lab.Daemon, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	name := fmt.Sprintf("sockets-%d", time.Now().UnixNano())
	d, err := h.StartService(lab.Service{Name: name, Start: []string{self, role, strconv.Itoa(sockets)}})
	if err != nil {
		return nil, err
	}
	for d.Log() == "" && d.PID() != 0 && ctx.Err() == nil {
		lab.Pause(ctx, 10*time.Millisecond)
	}
	if log := d.Log(); log != "ready" {
		return nil, errors.Join(fmt.Errorf("hold %d sockets on %s: %s", sockets, h, log), ctx.Err(), d.Stop())
	}
	return d, nil
}

// playRole holds sockets until the process is killed. It returns only with an error.
func playRole(role, number string) error {
	sockets, err := strconv.Atoi(number)
	if err != nil {
		return err
	}
	hold := holdBallast
	if role == serverRole {
		hold = holdClients
	}
	if err := hold(sockets); err != nil {
		return err
	}
	for {
		time.Sleep(time.Hour)
	}
}

// tcpSocket opens a socket whose calls time out, and that leaves no state behind when it is closed.
func tcpSocket() (int, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	err = errors.Join(unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}),
		unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_SNDTIMEO, &unix.Timeval{Sec: 5}))
	if err != nil {
		return -1, errors.Join(err, unix.Close(fd))
	}
	return fd, nil
}

func listen(at *unix.SockaddrInet4) (int, error) {
	fd, err := tcpSocket()
	if err != nil {
		return -1, err
	}
	return fd, errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1), unix.Bind(fd, at), unix.Listen(fd, unix.SOMAXCONN))
}

func connect(to unix.Sockaddr) (int, error) {
	fd, err := tcpSocket()
	if err != nil {
		return -1, err
	}
	for err = unix.EINTR; errors.Is(err, unix.EINTR); {
		err = unix.Connect(fd, to)
	}
	if err != nil && !errors.Is(err, unix.EISCONN) {
		return -1, errors.Join(fmt.Errorf("connect: %w", err), unix.Close(fd))
	}
	return fd, nil
}

// holdBallast opens both ends of connections over loopback. With one UDP flow beside each
// connection, there are as many conntrack entries as sockets.
func holdBallast(sockets int) error {
	listener, err := listen(&unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}})
	if err != nil {
		return err
	}
	server, err := unix.Getsockname(listener)
	if err != nil {
		return err
	}
	udp, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	for i := range sockets / 2 {
		if _, err := connect(server); err != nil {
			return err
		}
		_, _, err := unix.Accept(listener)
		if err := errors.Join(err, unix.Sendto(udp, nil, 0, &unix.SockaddrInet4{Addr: [4]byte{127, 1, byte(i >> 8), byte(i)}, Port: 9})); err != nil {
			return err
		}
	}
	_, err = fmt.Println("ready")
	return err
}

// holdClients accepts connections, and never uses them.
func holdClients(sockets int) error {
	listener, err := listen(&unix.SockaddrInet4{Port: serverPort})
	if err != nil {
		return err
	}
	fmt.Println("ready")
	for range sockets {
		if _, _, err := unix.Accept(listener); err != nil {
			return err
		}
	}
	return nil
}

// silentClients are connections on which nothing is sent, so only a reset ends them.
type silentClients struct{ open []unix.PollFd }

func (c *silentClients) connect(ctx context.Context, from *lab.Host, to netip.Addr, n int) error {
	return from.Within(func() error {
		for len(c.open) < n && ctx.Err() == nil {
			fd, err := connect(&unix.SockaddrInet4{Addr: to.As4(), Port: serverPort})
			if err != nil {
				return err
			}
			c.open = append(c.open, unix.PollFd{Fd: int32(fd)})
		}
		return ctx.Err()
	})
}

// closeReset closes the connections that have been reset, and returns their number.
func (c *silentClients) closeReset() int {
	before := len(c.open)
	if _, err := unix.Poll(c.open, 0); err != nil {
		return 0 // interrupted; the next call finds them
	}
	c.open = slices.DeleteFunc(c.open, func(p unix.PollFd) bool {
		return p.Revents&unix.POLLERR != 0 && unix.Close(int(p.Fd)) == nil
	})
	return before - len(c.open)
}

func (c *silentClients) close() {
	for _, p := range c.open {
		unix.Close(int(p.Fd))
	}
}

// numberFrom runs a line of the shell that prints a number.
func numberFrom(ctx context.Context, h *lab.Host, line string) (int, error) {
	out, err := h.Run(ctx, "sh", "-c", line)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(out))
}
