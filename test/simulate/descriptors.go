package simulate

import (
	"bytes"
	"net"
	"syscall"
)

// This file simulates a daemon that has run out of file descriptors. Raft's connections go on working. Any other call
// fails, as it does when it finds no open connection. That is the worst case, and does not depend on the calls before it.

func errNoDescriptors() error { return &net.OpError{Op: "dial", Net: "tcp", Err: syscall.EMFILE} }

// dialedConn is a connection that the daemon of a host has opened.
type dialedConn struct {
	net.Conn
	host *host
}

// Write fails for an HTTP request while the host has no descriptors.
func (c dialedConn) Write(b []byte) (int, error) {
	if c.host.noDescriptors.Load() && bytes.HasPrefix(b, []byte("POST /")) {
		return 0, errNoDescriptors()
	}
	return c.Conn.Write(b)
}
