package vip

import (
	"errors"
	"fmt"
	"runtime"

	"golang.org/x/sys/unix"
)

// capabilities is a set of capabilities(7), one bit for each.
type capabilities uint64

// unitCapabilities is the CapabilityBoundingSet of deploy/vipd.service. It lacks CAP_PERFMON, with
// which hook scripts could read kernel memory. Without it the verifier is stricter: see stack.go.
const unitCapabilities capabilities = 1<<unix.CAP_NET_ADMIN | 1<<unix.CAP_NET_RAW | 1<<unix.CAP_BPF | 1<<unix.CAP_NET_BIND_SERVICE

func (c capabilities) has(capability int) bool { return c&(1<<capability) != 0 }

// effectiveCapabilities returns the effective set of the calling thread; empty if it can't be read.
func effectiveCapabilities() capabilities {
	var data [2]unix.CapUserData
	if err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &data[0]); err != nil {
		return 0
	}
	return capabilities(data[1].Effective)<<32 | capabilities(data[0].Effective)
}

// setEffective changes the effective set of the calling thread. The permitted set stays.
func setEffective(c capabilities) error {
	header := &unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var data [2]unix.CapUserData
	err := unix.Capget(header, &data[0])
	if err == nil {
		data[0].Effective = uint32(c) //nolint:gosec // the lower half
		data[1].Effective = uint32(c >> 32)
		err = unix.Capset(header, &data[0])
	}
	if err != nil {
		return fmt.Errorf("set the effective capabilities: %w", err)
	}
	return nil
}

// withUnitCapabilities runs f on the calling goroutine with no more than the capabilities of the
// unit. A caller without CAP_BPF keeps its set: a container may grant CAP_SYS_ADMIN instead.
func withUnitCapabilities(f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before := effectiveCapabilities()
	if !before.has(unix.CAP_BPF) || before&^unitCapabilities == 0 {
		return f()
	}
	if err := setEffective(before & unitCapabilities); err != nil {
		return err
	}
	err := f()
	if restored := setEffective(before); restored != nil {
		return errors.Join(err, restored)
	}
	return err
}

// mayUseBPF reports whether the calling thread has the capabilities that the gate needs.
func mayUseBPF() bool {
	c := effectiveCapabilities()
	return c.has(unix.CAP_SYS_ADMIN) || (c.has(unix.CAP_BPF) && c.has(unix.CAP_NET_ADMIN))
}
