package netstate

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// This file finds out from the kernel whether a server keeps its clients waiting. A request of vipd's own would show
// that too, but would appear in the server's log and add to its load.

// Traffic is what the kernel knows about the clients of a server. Reading it is invisible to the server.
type Traffic struct {
	// Wait is how long the most patient client has been waiting for the server to begin with it: its connection is
	// not accepted, or nothing of its request has been read. It is 0 if no client waits.
	Wait time.Duration
	// Port is the one at which that client waits.
	Port uint16
}

// TrafficAt examines the TCP connections to some ports of the calling thread's network namespace. Its cost grows with
// the number of all connections.
func TrafficAt(ports []uint16) (t Traffic, err error) {
	// A client that has sent its request may have closed its half already.
	const states = 1<<unix.BPF_TCP_ESTABLISHED | 1<<unix.BPF_TCP_CLOSE_WAIT
	for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
		request := newRequest(family, unix.IPPROTO_TCP, states, 1<<(infoAttribute-1))
		err := request.ExecuteIter(unix.NETLINK_SOCK_DIAG, nl.SOCK_DIAG_BY_FAMILY, func(m []byte) bool {
			if len(m) >= messageSize && slices.Contains(ports, binary.BigEndian.Uint16(m[portAt:])) {
				t.add(m)
			}
			return true
		})
		if err != nil && !errors.Is(err, nl.ErrDumpInterrupted) {
			return Traffic{}, fmt.Errorf("list the TCP connections: %w", err)
		}
	}
	return t, nil
}

// The attribute INET_DIAG_INFO, and the layout of the struct tcp_info in it (linux/tcp.h).
const (
	infoAttribute   = 2
	lastReceivedAt  = 52
	bytesAckedAt    = 120
	bytesReceivedAt = 128
	minInfoSize     = 136
)

// add counts the connection that a message of the kernel describes.
func (t *Traffic) add(m []byte) {
	attributes, _ := nl.ParseRouteAttr(m[messageSize:]) // without them the connection does not count
	for _, a := range attributes {
		if a.Attr.Type != infoAttribute || len(a.Value) < minInfoSize {
			continue
		}
		info := a.Value
		queued := binary.NativeEndian.Uint32(m[inodeAt:]) == 0 // a socket gets its inode from accept(2)
		unread := uint64(binary.NativeEndian.Uint32(m[unreadAt:]))
		ignored := unread > 0 && unread == binary.NativeEndian.Uint64(info[bytesReceivedAt:])
		// Both times count from the handshake until there is data.
		wait := milliseconds(info[lastReceivedAt:])
		answered := binary.NativeEndian.Uint64(info[bytesAckedAt:]) > 0
		if (queued || ignored) && !answered && wait > t.Wait {
			t.Wait = wait
			t.Port = binary.BigEndian.Uint16(m[portAt:])
		}
	}
}

func milliseconds(field []byte) time.Duration {
	return time.Duration(binary.NativeEndian.Uint32(field)) * time.Millisecond
}
