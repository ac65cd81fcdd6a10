package vip

import (
	"encoding/binary"
	"os"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// maxMessageSize is the maximum size of an rtnetlink message in bytes.
const maxMessageSize = 64 << 10

// openNetlink opens an rtnetlink socket subscribed to the given multicast
// groups (RTNLGRP_…). Each Read returns one message or one batch. It is used
// instead of package netlink's sockets, which allocate maxMessageSize for each
// Read.
func openNetlink(groups ...uint) (*os.File, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_ROUTE)
	if err != nil {
		return nil, err
	}
	local := unix.SockaddrNetlink{Family: unix.AF_NETLINK}
	for _, g := range groups {
		local.Groups |= 1 << (g - 1)
	}
	if err := unix.Bind(fd, &local); err != nil {
		_ = unix.Close(fd)
		return nil, err
	}
	return os.NewFile(uintptr(fd), "rtnetlink"), nil
}

// dropRenewals filters out the notifications for mere lifetime renewals, which
// [Binder.Renew] may cause every second. The kernel sends RTM_NEWADDR for both new
// and renewed addresses, but only a new one has equal creation and update times
// (cstamp and tstamp in struct ifa_cacheinfo, in hundredths of a second).
func dropRenewals(socket *os.File) error {
	const attributes = unix.SizeofNlMsghdr + unix.SizeofIfAddrmsg
	const (
		made    = unix.SizeofRtAttr + 8
		changed = unix.SizeofRtAttr + 12
	)
	newAddress := binary.BigEndian.Uint16(binary.NativeEndian.AppendUint16(nil, unix.RTM_NEWADDR)) // the filter loads in network byte order
	program, err := bpf.Assemble([]bpf.Instruction{
		bpf.LoadAbsolute{Off: 4, Size: 2}, // the type of the message
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: uint32(newAddress), SkipTrue: 10},
		bpf.LoadConstant{Dst: bpf.RegX, Val: unix.IFA_CACHEINFO},
		bpf.LoadConstant{Dst: bpf.RegA, Val: attributes},
		bpf.LoadExtension{Num: bpf.ExtNetlinkAttr},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: 0, SkipTrue: 6},
		bpf.TAX{},
		bpf.LoadIndirect{Off: made, Size: 4},
		bpf.StoreScratch{Src: bpf.RegA, N: 0},
		bpf.LoadIndirect{Off: changed, Size: 4},
		bpf.LoadScratch{Dst: bpf.RegX, N: 0},
		bpf.JumpIfX{Cond: bpf.JumpNotEqual, SkipTrue: 1},
		bpf.RetConstant{Val: maxMessageSize},
		bpf.RetConstant{Val: 0},
	})
	if err != nil {
		return err
	}
	raw := make([]unix.SockFilter, len(program))
	for i, p := range program {
		raw[i] = unix.SockFilter{Code: p.Op, Jt: p.Jt, Jf: p.Jf, K: p.K}
	}
	conn, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = conn.Control(func(fd uintptr) {
		failed = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
			&unix.SockFprog{Len: uint16(len(raw)), Filter: &raw[0]}) //nolint:gosec // 14
	})
	if err != nil {
		return err
	}
	return failed
}
