package raftio

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// This file checks the bytes of Raft's connections before they are decoded. Raft trusts its peers, so one corrupt or
// truncated message could exhaust the memory or block the group.
//
// A request is one byte for its type and one MessagePack value. A response is two values: an error string and the
// result. Two wrappers lie on each connection: [parts] limits the size and the duration of a message, and
// [validatingConn] above it checks its structure and its sender.

// MaxCall is the maximum size of a Raft request or response in bytes. Snapshots
// are the largest.
const MaxCall = 8 << 20

// Layer wraps a stream layer and limits the size and duration of incoming
// messages. Raft's transport trusts any length that a peer sends and waits
// forever for the rest of a request, so a stalled snapshot would block all of
// Raft.
//
// If an accepted connection has a method CallerID() string, each request on it
// must name that ID as its sender.
type Layer struct {
	raft.StreamLayer
	Patience time.Duration // timeout for each read within a request
	// Timeouts, if set, replaces Patience with a value that may change, also for the open connections.
	Timeouts Timeouts
}

// Timeouts tells how long a call may take at present.
type Timeouts interface{ CallTimeout() time.Duration }

func (l Layer) readTimeout() time.Duration {
	if l.Timeouts == nil {
		return l.Patience
	}
	return l.Timeouts.CallTimeout()
}

// Accept waits for the next connection from a member, and checks the requests on it.
func (l Layer) Accept() (net.Conn, error) {
	conn, err := l.StreamLayer.Accept()
	if err != nil {
		return nil, err
	}
	b := newValidatingConn(&parts{Conn: conn, timeout: l.readTimeout}, 1, 1)
	if known, ok := conn.(interface{ CallerID() string }); ok {
		b.caller = known.CallerID()
	}
	return b, nil
}

// Dial connects to a member, and checks its responses. Raft sets the response timeout itself.
func (l Layer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	conn, err := l.StreamLayer.Dial(address, timeout)
	if err != nil {
		return nil, err
	}
	return newValidatingConn(&parts{Conn: conn, timeout: func() time.Duration { return 0 }}, 0, 2), nil
}

// maxKeptBuffer is the largest buffer, in bytes, that a connection keeps between
// messages.
const maxKeptBuffer = 8 << 10

// validatingConn is a connection that validates each message before Raft reads its
// first byte, because Raft's decoder allocates whatever size a length field
// claims. Requests and responses alternate, so everything read between two
// writes is one message. It consists of a fixed number of raw bytes and
// MessagePack values, followed by snapshot data if there is any.
type validatingConn struct {
	*parts
	// bytes and values say of how many raw bytes and MessagePack values an incoming message consists.
	bytes, values int64
	caller        string        // the client's authenticated ID; "" on the client side, or if it is unknown
	in            *bufio.Reader // reads from [parts]
	seen          bytes.Buffer  // validated by [validatingConn.validate] but not yet read by Raft
	validated     bool          // the present message has been checked; the next write resets it
}

func newValidatingConn(p *parts, bytes, values int64) *validatingConn {
	return &validatingConn{parts: p, bytes: bytes, values: values, in: bufio.NewReader(p)}
}

// Read reads part of a request or response. The first call for a message blocks until all of it has arrived and been
// checked, except for snapshot data.
func (c *validatingConn) Read(b []byte) (int, error) {
	if !c.validated {
		if err := c.validate(); err != nil {
			return 0, err
		}
		c.validated = true
	}
	if c.seen.Len() > 0 {
		return c.seen.Read(b)
	}
	return c.in.Read(b)
}

// validate reads the next message into seen, and returns an error if it is malformed or names another sender than the
// caller.
func (c *validatingConn) validate() error {
	c.seen.Reset()
	if c.seen.Cap() > maxKeptBuffer {
		c.seen = bytes.Buffer{}
	}
	s := &scanner{in: c.in, seen: &c.seen}
	if err := s.skip(c.bytes); err != nil {
		return err
	}
	if c.caller != "" {
		return s.command(c.caller, c.seen.Bytes()[0] == rpcTimeoutNow)
	}
	for range c.values {
		if err := s.value(0); err != nil {
			return err
		}
	}
	return nil
}

// rpcTimeoutNow is the type byte of TimeoutNow (rpcTimeoutNow in Raft's
// net_transport.go), see [StampSize].
const rpcTimeoutNow = 3

// StampSize is the length of the prefix of the sender's ID in a TimeoutNow
// request. The prefix is the term in which the sender abdicated.
const StampSize = 8

// Write writes a request or response. Whatever is read next begins a new message.
func (c *validatingConn) Write(b []byte) (int, error) {
	c.validated = false
	return c.parts.Write(b)
}

// parts is a connection that limits the size of each incoming message, and the wait for each of its parts.
type parts struct {
	net.Conn
	timeout func() time.Duration // for each read within a message; 0 if the reader sets deadlines itself
	read    int                  // bytes read since the last write
}

// Read reads part of a message. The timeout applies to all reads but the first, since a connection may be idle between
// messages for any time.
func (p *parts) Read(b []byte) (int, error) {
	if p.read >= MaxCall {
		return 0, fmt.Errorf("a call or an answer of %s is longer than %d bytes", p.RemoteAddr(), MaxCall)
	}
	if timeout := p.timeout(); timeout > 0 && p.read > 0 {
		if err := p.SetReadDeadline(time.Now().Add(timeout)); err != nil {
			return 0, err
		}
	}
	n, err := p.Conn.Read(b[:min(len(b), MaxCall-p.read)])
	p.read += n
	return n, err
}

// Write writes a request or response. That ends the incoming message, and so resets its limits.
func (p *parts) Write(b []byte) (int, error) {
	if p.timeout() > 0 && p.read > 0 {
		if err := p.SetReadDeadline(time.Time{}); err != nil {
			return 0, err
		}
	}
	p.read = 0
	return p.Conn.Write(b)
}
