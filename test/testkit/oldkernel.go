package testkit

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// ImitateLinux419 makes the calling thread, and the programs that it starts, lack what vipd uses of later kernels:
// strict netlink dumps (4.20), the system calls from pidfd_send_signal on (5.1), and the gate's BPF map (5.5). That
// cannot be undone, so the caller locks the thread and lets it end. It needs CAP_SYS_ADMIN and a little-endian machine.
func ImitateLinux419() error {
	const (
		number   = 0 // offsets in struct seccomp_data
		argument = 16
		size     = 8
	)
	load := func(offset uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}
	}
	skipUnless := func(comparison uint16, value uint32, instructions uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | comparison | unix.BPF_K, K: value, Jf: instructions}
	}
	fail := func(err unix.Errno) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(err)}
	}
	filter := []unix.SockFilter{
		load(number),
		skipUnless(unix.BPF_JGE, unix.SYS_PIDFD_SEND_SIGNAL, 1), fail(unix.ENOSYS),
		skipUnless(unix.BPF_JEQ, unix.SYS_BPF, 1), fail(unix.EINVAL),
		skipUnless(unix.BPF_JEQ, unix.SYS_SETSOCKOPT, 5),
		load(argument + size), skipUnless(unix.BPF_JEQ, unix.SOL_NETLINK, 3),
		load(argument + 2*size), skipUnless(unix.BPF_JEQ, unix.NETLINK_GET_STRICT_CHK, 1), fail(unix.ENOPROTOOPT),
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, failure := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program)))
	if failure != 0 {
		return failure
	}
	return nil
}
