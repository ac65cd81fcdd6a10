package peerport

import (
	"errors"
	"net"
	"sync/atomic"
	"time"
)

// Anybody can reach the peer port, and a joining host must be served before it has a certificate. This file bounds the
// time and the bytes of each such connection. Every incoming connection starts under these limits.

// Limits for a client that has not authenticated as a member.
const (
	maxUnauthenticated     = 16 << 10 // bytes to receive, TLS included; a host that joins needs about 3 KiB
	unauthenticatedTimeout = 10 * time.Second
)

// unauthenticated is a connection from a client that has not authenticated as a
// member. It ends after a fixed time or when the client has sent too much,
// whatever TLS and HTTP would otherwise let the client do to keep this host
// busy.
type unauthenticated struct {
	net.Conn
	end      *time.Timer  // closes the connection when its time is up
	received atomic.Int64 // bytes received
	known    atomic.Bool  // the client has authenticated, and the limits no longer apply
}

func newUnauthenticated(conn net.Conn) *unauthenticated {
	return &unauthenticated{Conn: conn, end: time.AfterFunc(unauthenticatedTimeout, func() { _ = conn.Close() })}
}

// liftLimits lifts the limits once the client has authenticated as a member.
func (s *unauthenticated) liftLimits() {
	s.end.Stop()
	s.known.Store(true)
}

// Read reads from the connection, and fails once the client has sent too much.
func (s *unauthenticated) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	if s.received.Add(int64(n)) > maxUnauthenticated && !s.known.Load() {
		return 0, errReadLimit
	}
	return n, err
}

// Close closes the connection.
func (s *unauthenticated) Close() error {
	s.end.Stop()
	return s.Conn.Close()
}

var errReadLimit = errors.New("the caller sent too much data without authenticating as a member")
