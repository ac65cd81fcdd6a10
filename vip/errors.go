package vip

import (
	"errors"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// SharedError is returned by Arm if another instance on this host gates one of
// the VIPs, or did when it exited.
type SharedError struct {
	Instance string // see [Config]
	error
}

// explainBPF adds a hint to an error from bpf(2) if there is a reliable remedy.
func explainBPF(err error) error {
	switch {
	case errors.Is(err, ebpf.ErrNotSupported) && errors.Is(checkFreeFiles(1), unix.EMFILE): // ebpf's feature probes treat any error as unsupported
		return unix.EMFILE
	case errors.Is(err, unix.EPERM) && mayUseBPF():
		return hint.Add(err, "vipd has the capabilities, so something else forbids bpf(2): a seccomp filter, as containers have,"+
			" or a user namespace, whose BPF token must allow all that https://github.com/vipd/vipd/blob/main/docs/container.md lists and be there when vipd starts;"+
			" before Linux 5.11 also a small RLIMIT_MEMLOCK (systemd: LimitMEMLOCK=infinity)")
	case errors.Is(err, unix.EPERM):
		return hint.Add(err, "run vipd as root of the host, or with CAP_BPF and CAP_NET_ADMIN")
	case errors.Is(err, unix.EACCES) && isVerifierError(err):
		return hint.Add(err, "the verifier of Linux "+kernelRelease()+" rejects a program of vipd, which is a bug: please report it."+
			" Until it is fixed, CAP_PERFMON in the unit's CapabilityBoundingSet may help, but it lets hook scripts read kernel memory")
	case errors.Is(err, unix.EINVAL), errors.Is(err, unix.ENOSYS), errors.Is(err, ebpf.ErrNotSupported):
		return hint.Add(err, "the gate needs Linux 5.8 or later, built with CONFIG_BPF_SYSCALL; this is "+kernelRelease())
	}
	return err
}

// explainRelay is explainBPF for the relay's programs. The verifier answers EINVAL to a helper that
// the kernel lacks.
func explainRelay(err error) error {
	if errors.Is(err, unix.EINVAL) {
		return hint.Add(err, "the relay needs Linux 5.10 or later, and this is "+kernelRelease()+"; or set relay: false")
	}
	return explainBPF(err)
}

func isVerifierError(err error) bool {
	verifier, ok := errors.AsType[*ebpf.VerifierError](err)
	return ok && len(verifier.Log) > 0
}

// checkFreeFiles returns an error if this process cannot open n more files.
func checkFreeFiles(n int) error {
	for range n {
		fd, err := unix.Open("/", unix.O_PATH|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		defer unix.Close(fd)
	}
	return nil
}

// explainNetlink adds a hint to a permission error of rtnetlink(7) or packet(7).
func explainNetlink(err error) error {
	if errors.Is(err, unix.EPERM) {
		return hint.Add(err, "run vipd as root, or with CAP_NET_ADMIN and CAP_NET_RAW")
	}
	return err
}

func kernelRelease() string {
	var name unix.Utsname
	if err := unix.Uname(&name); err != nil {
		return "unknown"
	}
	return unix.ByteSliceToString(name.Release[:])
}
