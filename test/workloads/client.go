package main

import (
	"bufio"
	"context"
	"net"
	"net/netip"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// client is a connection that speaks a program's protocol. It never repeats a request, which would hide a failure.
type client interface {
	// ask makes a request, and checks the answer. Where the protocol has slow requests, slow makes it one.
	ask(ctx context.Context, slow bool) error
	close()
}

// endpoint is what a client needs to connect.
type endpoint struct {
	from    *lab.Host
	at      netip.AddrPort
	root    string // a file system with Debian's client programs
	lasting bool   // the connection is for several requests
}

// socket is the transport of a client.
type socket struct {
	net.Conn
	in *bufio.Reader
}

func (e endpoint) dial(ctx context.Context, network string) (s socket, err error) {
	dialer := net.Dialer{KeepAlive: -1} // an idle connection must carry no packets
	err = e.from.Within(func() (err error) {
		s.Conn, err = dialer.DialContext(ctx, network, e.at.String())
		return err
	})
	s.in = bufio.NewReader(s.Conn)
	return s, err
}

// obey makes the socket fail when ctx ends, until the returned function is called.
func (s socket) obey(ctx context.Context) (stop func() bool) {
	return context.AfterFunc(ctx, func() { _ = s.SetDeadline(time.Now()) })
}

func (s socket) close() { _ = s.Close() }

// exchangeDatagram sends a request over UDP, and returns the answer. The kernel passes only one that comes from the
// VIP.
func (s socket) exchangeDatagram(request []byte) ([]byte, error) {
	if _, err := s.Write(request); err != nil {
		return nil, err
	}
	answer := make([]byte, 1500)
	n, err := s.Read(answer)
	return answer[:n], err
}
