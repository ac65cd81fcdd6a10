package peerport

import (
	"io"
	"net"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file makes reads and writes on peer connections cheaper, because an idle daemon spends most of its CPU time on
// heartbeats. It changes neither the bytes nor the deadlines: waiting is still left to Go's network poller.

// rawConn is a TCP connection that uses raw system calls, bypassing Go's
// scheduler. The socket is non-blocking, so each call returns immediately. But
// the scheduler cannot know that, and in an idle process it wakes another
// thread for each call in case it blocks. That costs more than the heartbeat
// itself.
type rawConn struct {
	*net.TCPConn
	in, out *direction
}

// asRawConn returns conn, as a rawConn if it is a TCP connection.
func asRawConn(conn net.Conn) net.Conn {
	if tcp, ok := conn.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			return &rawConn{tcp, newDirection(raw.Read, syscall.SYS_READ), newDirection(raw.Write, syscall.SYS_WRITE)}
		}
	}
	return conn
}

// Read blocks until data arrives.
func (c *rawConn) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	n, err := c.in.transfer(b)
	if err == nil && n == 0 {
		err = io.EOF
	}
	return n, err
}

// Write blocks until the kernel has accepted all of b.
func (c *rawConn) Write(b []byte) (int, error) {
	for sent := 0; ; {
		if sent == len(b) {
			return sent, nil
		}
		n, err := c.out.transfer(b[sent:])
		sent += n
		if err != nil {
			return sent, err
		}
	}
}

// delivered reports whether the peer's kernel has acknowledged all that was written.
func (c *rawConn) delivered() (all bool) {
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // fails only if the connection is closed
			queued, err := unix.IoctlGetInt(int(fd), unix.SIOCOUTQ)
			all = err == nil && queued == 0
		})
	}
	return all
}

// direction is one direction of a connection. It keeps what a system call needs, which avoids an allocation
// per call.
type direction struct {
	ready func(func(fd uintptr) bool) error // calls a function when the socket is ready, until it returns true
	try   func(fd uintptr) bool             // makes the system call once, and reports false if the socket is not ready

	mu     sync.Mutex    // held during a transfer; guards the fields below
	b      []byte        // the buffer of that transfer; never empty while it runs
	n      uintptr       // the bytes that the last system call has moved
	failed syscall.Errno // its error, or 0
}

// newDirection returns the direction whose system call has the number call.
func newDirection(ready func(func(fd uintptr) bool) error, call uintptr) *direction {
	w := &direction{ready: ready}
	w.try = func(fd uintptr) bool {
		for w.failed = syscall.EINTR; w.failed == syscall.EINTR; {
			w.n, _, w.failed = syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(&w.b[0])), uintptr(len(w.b))) //nolint:gosec // the kernel keeps no pointer to b
		}
		return w.failed != syscall.EAGAIN
	}
	return w
}

// transfer retries the system call whenever the socket is ready, until it
// succeeds or fails.
func (w *direction) transfer(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.b = b
	err := w.ready(w.try)
	w.b = nil
	switch {
	case err != nil:
		return 0, err
	case w.failed != 0:
		return 0, w.failed
	}
	return int(w.n), nil
}
