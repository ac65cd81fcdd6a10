// Package liveness tests whether a web server or proxy itself answers, whatever the state of its backends.
package liveness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"regexp"
	"time"

	"github.com/vipd/vipd/internal/services/sockets"
)

// Timeout is how long a server may take.
const Timeout = time.Second

// request is invalid, so a proxy refuses it without asking a backend. A TLS server refuses it too.
const request = "GET /vipd-liveness HTTP/1.1\r\nno header\r\n\r\n"

// ErrHangs is in the error for a server that neither answers nor refuses.
var ErrHangs = errors.New("no answer within " + Timeout.String())

// eventLoop matches the proxies that accept connections in the loop that serves them. They may pass a TCP stream to a
// dead backend, and then say nothing for long.
var eventLoop = regexp.MustCompile(`^(haproxy|nginx)[@.]`)

// Probe returns nil if the server of a unit on this host sends anything or closes the connection.
func Probe(ctx context.Context, unit string, at netip.AddrPort) error {
	conn, err := dial(ctx, at)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_, err = exchange(conn)
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return context.Cause(ctx)
	}
	client, _ := netip.ParseAddrPort(conn.LocalAddr().String()) // it is a TCP address
	if eventLoop.MatchString(unit) && sockets.IsAccepted(at, client) {
		return nil
	}
	return fmt.Errorf("%s: %w", at, ErrHangs)
}

// dial returns a connection that ends after [Timeout].
func dial(ctx context.Context, at netip.AddrPort) (net.Conn, error) {
	dialer := net.Dialer{Deadline: time.Now().Add(Timeout)}
	conn, err := dialer.DialContext(ctx, "tcp", at.String())
	if failure, ok := errors.AsType[net.Error](err); ok && failure.Timeout() { // its queue is full
		return nil, fmt.Errorf("%s: %w", at, ErrHangs)
	}
	if err != nil {
		return nil, err
	}
	return conn, conn.SetDeadline(dialer.Deadline)
}

// exchange returns the beginning of the answer.
func exchange(conn net.Conn) (string, error) {
	if _, err := io.WriteString(conn, request); err != nil {
		return "", err
	}
	answer := make([]byte, 4096)
	n, err := conn.Read(answer)
	return string(answer[:n]), err
}
