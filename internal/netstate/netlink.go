package netstate

import (
	"fmt"
	"os"
	"syscall"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// This file has the netlink sockets that vipd uses in place of those of package netlink, which can neither filter nor
// send a batch, and allocate 64 KiB for each read.

// ackSize exceeds the largest netlink acknowledgement. An error response includes the request.
const ackSize = 1 << 10

// Open opens a blocking socket for a netlink protocol. The caller must close it.
func Open(protocol int) (socket int, _ error) {
	return unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, protocol)
}

// Send sends requests in one message, and stores each failure in answers, by the request's sequence number. The
// request with the last number must ask for an acknowledgement.
func Send(socket int, message []byte, answers []error) error {
	if _, err := unix.Write(socket, message); err != nil {
		return err
	}
	buffer := make([]byte, ackSize)
	for {
		n, _, err := unix.Recvfrom(socket, buffer, unix.MSG_DONTWAIT) // the kernel has answered within the write
		if err != nil {
			return err
		}
		received, err := syscall.ParseNetlinkMessage(buffer[:n])
		if err != nil {
			return err
		}
		for _, m := range received {
			if m.Header.Type != unix.NLMSG_ERROR || int(m.Header.Seq) >= len(answers) || len(m.Data) < 4 {
				return fmt.Errorf("the kernel answered a request with message %d", m.Header.Type)
			}
			answers[m.Header.Seq] = failure(m)
			if int(m.Header.Seq) == len(answers)-1 {
				return nil
			}
		}
	}
}

// failure returns the error in an acknowledgement or at the end of a dump, or nil.
func failure(m syscall.NetlinkMessage) error {
	if code := number(m.Data); code != 0 {
		return unix.Errno(-code) // the kernel sends a negative errno
	}
	return nil
}

// Subscribe opens an rtnetlink socket for those messages of the multicast groups (RTNLGRP_…) that filter passes; nil
// passes all. Each Read returns one message or one batch.
func Subscribe(filter []bpf.Instruction, groups ...uint) (*os.File, error) {
	socket, err := Open(unix.NETLINK_ROUTE)
	if err != nil {
		return nil, err
	}
	if err := subscribe(socket, filter, groups); err != nil {
		_ = unix.Close(socket)
		return nil, err
	}
	return os.NewFile(uintptr(socket), "rtnetlink"), nil
}

func subscribe(socket int, filter []bpf.Instruction, groups []uint) error {
	if err := unix.SetNonblock(socket, true); err != nil { // so that Close ends a Read
		return err
	}
	if err := attach(socket, filter); err != nil {
		return err
	}
	local := unix.SockaddrNetlink{Family: unix.AF_NETLINK}
	for _, group := range groups {
		local.Groups |= 1 << (group - 1)
	}
	return unix.Bind(socket, &local)
}

func attach(socket int, filter []bpf.Instruction) error {
	program, err := bpf.Assemble(filter)
	if err != nil || len(program) == 0 {
		return err
	}
	raw := make([]unix.SockFilter, len(program))
	for i, p := range program {
		raw[i] = unix.SockFilter{Code: p.Op, Jt: p.Jt, Jf: p.Jf, K: p.K}
	}
	return unix.SetsockoptSockFprog(socket, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
		&unix.SockFprog{Len: uint16(len(raw)), Filter: &raw[0]}) //nolint:gosec // a few instructions
}
