//go:build integration

package lab

import (
	"errors"
	"net"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"
)

// arrives reports whether any datagram gets from one host to another. expected is the answer that
// the test expects.
func arrives(t *testing.T, from, to *Host, expected bool) bool {
	t.Helper()
	return arrivals(t, from, to, map[bool]int64{true: 1}[expected]) > 0
}

// arrivals sends 1000 datagrams from one host to another, and counts the arrivals. It waits long
// for the expected minimum, and then for a moment for more.
func arrivals(t *testing.T, from, to *Host, least int64) int64 {
	t.Helper()
	receiver := udp(t, to, nil)
	sender := udp(t, from, receiver.LocalAddr().(*net.UDPAddr))
	var n atomic.Int64
	done := make(chan struct{})
	go func() {
		defer close(done)
		var b [1]byte
		for {
			if _, _, err := receiver.ReadFrom(b[:]); err != nil {
				return
			}
			n.Add(1)
		}
	}()
	for range 1000 {
		if _, err := sender.Write([]byte{1}); err != nil {
			t.Fatal(err)
		}
	}
	_ = WaitFor(long, func() (bool, error) { return n.Load() >= least, nil }) // the count shows a timeout
	Pause(t.Context(), short)
	receiver.Close()
	<-done
	return n.Load()
}

// udp opens a socket on the host. If to is not nil, the socket is connected to that address.
func udp(t *testing.T, h *Host, to *net.UDPAddr) *net.UDPConn {
	t.Helper()
	var conn *net.UDPConn
	err := h.ns.within(func() (err error) {
		if to == nil {
			conn, err = net.ListenUDP("udp4", &net.UDPAddr{IP: h.Address.AsSlice()})
		} else {
			conn, err = net.DialUDP("udp4", nil, to)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	// The buffer holds all datagrams of a test, so that a busy machine that delays the reader loses
	// none.
	raw, err := conn.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var set error
	err = raw.Control(func(fd uintptr) {
		set = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 4<<20)
	})
	if err := errors.Join(err, set); err != nil {
		t.Fatal(err)
	}
	return conn
}
