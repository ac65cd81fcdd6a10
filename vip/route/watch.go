package route

import (
	"encoding/binary"
	"errors"
	"os"
	"time"

	"go.uber.org/zap"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// repairPause is the minimum interval between repairs, in case another program keeps deleting an entry.
const repairPause = 50 * time.Millisecond

// Maintain restores installed entries as soon as another program deletes them, until stop is called.
func (m *Manager) Maintain() (stop func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.maintains = true
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.maintains = false
		m.unwatch()
	}
}

// watch starts restoring entries as soon as the kernel reports their deletion, until m.watching is closed. If it
// cannot, the next Install restores them and tries again. The caller holds m.mu.
func (m *Manager) watch() {
	if !m.maintains || m.watching != nil {
		return
	}
	k, err := openKernel()
	if err == nil {
		if m.watching, err = subscribe(); err != nil {
			k.Close()
		}
	}
	if err != nil {
		m.log.Debug("cannot watch the routes and rules", zap.Error(err))
		return
	}
	go func(socket *os.File) {
		defer k.Close()
		for awaitMessages(socket) {
			m.repair(k)
			time.Sleep(repairPause)
		}
	}(m.watching)
}

// unwatch ends watch. The caller holds m.mu.
func (m *Manager) unwatch() {
	if m.watching != nil {
		_ = m.watching.Close()
		m.watching = nil
	}
}

// repair adds the entries that the last Install has added and that are missing now. Failures are left to the next
// Install: an entry may have gone with an interface, or with a VIP that is being removed.
func (m *Manager) repair(k *kernel) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.watching == nil {
		return
	}
	clear(k.links)
	for _, e := range m.set.entries() {
		if err, tried := m.results[name(e)]; tried && err == nil {
			if added, _ := e.add(k); added {
				m.logRestored(e)
			}
		}
	}
}

// awaitMessages blocks until there are messages, and discards them all. It returns false once the socket is closed.
func awaitMessages(socket *os.File) bool {
	conn, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	return conn.Read(func(fd uintptr) (received bool) {
		for {
			if _, err := unix.Read(int(fd), make([]byte, 1)); err != nil && !errors.Is(err, unix.ENOBUFS) {
				return received
			}
			received = true
		}
	}) == nil
}

// subscribe opens an rtnetlink socket for the messages of [deletions].
func subscribe() (*os.File, error) {
	return netstate.Subscribe(deletions(), unix.RTNLGRP_LINK, unix.RTNLGRP_IPV4_ROUTE, unix.RTNLGRP_IPV6_ROUTE, unix.RTNLGRP_IPV4_RULE, unix.RTNLGRP_IPV6_RULE)
}

// deletions returns a socket filter, so that the changes of a routing daemon do not wake vipd. It passes the deletion
// of a route or rule with vipd's protocol. It also passes an interface that is set up or down, because the kernel
// deletes its IPv4 routes without a message.
func deletions() []bpf.Instruction {
	const (
		header        = unix.SizeofNlMsghdr
		routeProtocol = header + 5                // in struct rtmsg
		ruleAttrs     = header + unix.SizeofRtMsg // struct fib_rule_hdr has the same size
		linkChange    = header + 12               // in struct ifinfomsg
	)
	// A filter loads in network byte order.
	kind := func(t uint16) uint32 {
		return uint32(binary.BigEndian.Uint16(binary.NativeEndian.AppendUint16(nil, t)))
	}
	up := binary.BigEndian.Uint32(binary.NativeEndian.AppendUint32(nil, unix.IFF_UP))
	take := bpf.RetConstant{Val: header}
	leave := bpf.RetConstant{Val: 0}
	return []bpf.Instruction{
		bpf.LoadAbsolute{Off: 4, Size: 2},

		bpf.JumpIf{Cond: bpf.JumpEqual, Val: kind(unix.RTM_DELROUTE), SkipFalse: 4},
		bpf.LoadAbsolute{Off: routeProtocol, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: Protocol, SkipFalse: 1},
		take,
		leave,

		bpf.JumpIf{Cond: bpf.JumpEqual, Val: kind(unix.RTM_NEWLINK), SkipFalse: 4},
		bpf.LoadAbsolute{Off: linkChange, Size: 4},
		bpf.JumpIf{Cond: bpf.JumpBitsSet, Val: up, SkipFalse: 1},
		take,
		leave,

		bpf.JumpIf{Cond: bpf.JumpEqual, Val: kind(unix.RTM_DELRULE), SkipFalse: 7},
		bpf.LoadConstant{Dst: bpf.RegX, Val: unix.FRA_PROTOCOL},
		bpf.LoadConstant{Dst: bpf.RegA, Val: ruleAttrs},
		bpf.LoadExtension{Num: bpf.ExtNetlinkAttr},
		bpf.TAX{},
		bpf.LoadIndirect{Off: unix.SizeofRtAttr, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: Protocol, SkipFalse: 1},
		take,
		leave,
	}
}
