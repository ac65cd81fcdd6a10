package program

import (
	"errors"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// This file reads the output of a program that may leave a process behind, which keeps the pipe open.

// Consumer is a function that reads a pipe on a goroutine of its own.
type Consumer struct {
	file     *os.File
	ended    chan struct{}
	caughtUp chan struct{} // closed when the function has asked for more than was written before the end of the grace

	// Only the function's goroutine uses these.
	flushing bool
	backlog  int // while flushing: the bytes that the function must still get
}

// Consume starts read on the reading end of an [os.Pipe], and closes that when read has returned.
func Consume(file *os.File, read func(io.Reader)) *Consumer {
	c := &Consumer{file: file, ended: make(chan struct{}), caughtUp: make(chan struct{})}
	go func() {
		defer close(c.ended)
		defer file.Close()
		read(reader{c})
	}()
	return c
}

// Ended is closed when the function has returned.
func (c *Consumer) Ended() <-chan struct{} { return c.ended }

// Wait reports whether the output ends within grace. That limits the wait for the writers, not for the function: it
// has got all that was written by then, however slow it is. Call Wait once, after the program's exit.
func (c *Consumer) Wait(grace time.Duration) (ended bool) {
	_ = c.file.SetReadDeadline(time.Now().Add(grace)) // fails only if the function has returned
	select {
	case <-c.ended:
		return true
	case <-c.caughtUp:
		return false
	}
}

// reader is the function's view of the pipe.
type reader struct{ *Consumer }

func (r reader) Read(p []byte) (int, error) {
	if r.flushing && r.backlog <= 0 {
		r.flushing = false
		if _, hasWriter := r.inspect(); hasWriter {
			close(r.caughtUp)
		}
	}
	n, err := r.file.Read(p)
	r.backlog -= n
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return n, err
	}
	_ = r.file.SetReadDeadline(time.Time{})
	r.backlog, _ = r.inspect()
	r.flushing = true
	return r.Read(p)
}

// inspect returns how many bytes the pipe holds, and whether a process may write more.
func (r reader) inspect() (unread int, hasWriter bool) {
	state := []unix.PollFd{{}}
	if raw, err := r.file.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // none of these fails on an open pipe
			n, _ := unix.IoctlGetUint32(int(fd), unix.TIOCINQ)
			unread = int(n)
			state[0].Fd = int32(fd) //nolint:gosec // a descriptor
			_, _ = unix.Poll(state, 0)
		})
	}
	return unread, state[0].Revents&unix.POLLHUP == 0
}
