package vip

import (
	"errors"
	"fmt"
	"os"
	"unsafe"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/vip/bpf"
)

// This file creates the page: the memory that holds the gate's deadline, and that both this process and the eBPF
// programs access. It is the value of a map, mapped into the process. So a renewal of the lease is a single atomic
// store, and needs no system call that could block or fail.

// page is the memory that this process shares with the programs.
type page bpf.Page

// newPage creates a single-value map and maps the value into memory. The
// programs keep the map alive.
func newPage() (*ebpf.Map, *page, error) {
	table, err := ebpf.NewMap(&ebpf.MapSpec{
		Name: "vipd_page", Type: ebpf.Array, KeySize: 4, ValueSize: uint32(unsafe.Sizeof(page{})), MaxEntries: 1, Flags: unix.BPF_F_MMAPABLE,
	})
	if errors.Is(err, unix.EPERM) {
		err = unix.EPERM // the library guesses at a reason; see explainBPF
	}
	if err != nil {
		return nil, nil, fmt.Errorf("create the map of the deadline: %w", err)
	}
	page, err := mapPage(table)
	return table, page, err
}

// unmap releases the mapping. No goroutine may use the page any more.
func (p *page) unmap() {
	_ = unix.Munmap(unsafe.Slice((*byte)(unsafe.Pointer(p)), os.Getpagesize())) //nolint:gosec // can't fail: newPage mapped the page
}

// detach atomically replaces the shared memory with private memory, since other goroutines may still use the
// page. If that fails, the shared memory stays.
func (p *page) detach() {
	const flags = unix.MAP_PRIVATE | unix.MAP_ANONYMOUS | unix.MAP_FIXED
	_, _ = unix.MmapPtr(-1, 0, unsafe.Pointer(p), uintptr(os.Getpagesize()), unix.PROT_READ|unix.PROT_WRITE, flags) //nolint:gosec // newPage mapped the page
}
