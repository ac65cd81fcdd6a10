package vip

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"unsafe"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"
)

// page is the memory that this process shares with the BPF programs. All times
// are CLOCK_BOOTTIME nanoseconds.
type page struct {
	deadline atomic.Int64 // the gate is open before this time

	noNew atomic.Uint32 // nonzero: block new TCP connections, see [Gate.StopAdmitting]

	// The relay's state, see [Relay]. Only the kernel writes what it learns from
	// keepalives.
	held   atomic.Uint64    // the last term in which this host sent a keepalive
	room   atomic.Uint32    // the largest frame that fits into one tunnel packet
	until  atomic.Int64     // the holder is known until this time
	proven atomic.Int64     // the round trip to the holder is known to work until this time
	term   atomic.Uint64    // the holder's term
	holder atomic.Uint32    // the holder's address, in the format of struct bpf_tunnel_key
	keys   [2]atomic.Uint32 // the current and the previous tunnel key

	dropped atomic.Uint64 // dropped packets, counted by the kernel

	// See [Gate.updateZones].
	zoned atomic.Uint32           // nonzero: link-local VIPs are gated only on lo and in zones
	zones [maxZones]atomic.Uint64 // keys, see zoneKey
}

// The offsets of the fields.
const (
	pageDeadline = int16(unsafe.Offsetof(page{}.deadline))
	pageNoNew    = int16(unsafe.Offsetof(page{}.noNew))
	pageHeld     = int16(unsafe.Offsetof(page{}.held))
	pageRoom     = int16(unsafe.Offsetof(page{}.room))
	pageUntil    = int16(unsafe.Offsetof(page{}.until))
	pageProven   = int16(unsafe.Offsetof(page{}.proven))
	pageTerm     = int16(unsafe.Offsetof(page{}.term))
	pageHolder   = int16(unsafe.Offsetof(page{}.holder))
	pageKeys     = int16(unsafe.Offsetof(page{}.keys))
	pageDropped  = int16(unsafe.Offsetof(page{}.dropped))
	pageZoned    = int16(unsafe.Offsetof(page{}.zoned))
	pageZones    = int16(unsafe.Offsetof(page{}.zones))
)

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

func (p *page) unmap() {
	_ = unix.Munmap(unsafe.Slice((*byte)(unsafe.Pointer(p)), os.Getpagesize())) //nolint:gosec // can't fail: newPage mapped the page
}

// detach atomically replaces the shared memory with private memory, since other goroutines may still use the
// page. If that fails, the shared memory stays.
func (p *page) detach() {
	const flags = unix.MAP_PRIVATE | unix.MAP_ANONYMOUS | unix.MAP_FIXED
	_, _ = unix.MmapPtr(-1, 0, unsafe.Pointer(p), uintptr(os.Getpagesize()), unix.PROT_READ|unix.PROT_WRITE, flags) //nolint:gosec // newPage mapped the page
}
