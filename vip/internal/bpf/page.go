package bpf

import (
	"sync/atomic"
	"unsafe"
)

// Page is the memory that this process shares with the BPF programs. All times
// are CLOCK_BOOTTIME nanoseconds.
type Page struct {
	Deadline atomic.Int64 // the gate is open before this time

	NoNew atomic.Uint32 // nonzero: block new TCP connections, see vip.Gate.StopAdmitting
	Open  atomic.Int32  // entries in the relay's table of open connections

	// The relay's state, see vip.Relay. Only the kernel writes what it learns from
	// keepalives.
	Held      atomic.Uint64    // the last term in which this host sent a keepalive
	Room      atomic.Uint32    // the largest frame that fits into one tunnel packet
	Overflows atomic.Uint32    // packets whose connection did not fit into the table of open connections
	Until     atomic.Int64     // the holder is known until this time
	Proven    atomic.Int64     // the round trip to the holder is known to work until this time
	Term      atomic.Uint64    // the holder's term
	Holder    atomic.Uint32    // the holder's address, in the format of struct bpf_tunnel_key
	Keys      [2]atomic.Uint32 // the current and the previous tunnel key

	Dropped atomic.Uint64 // dropped packets, counted by the kernel

	// See matchZoned.
	Zoned atomic.Uint32           // nonzero: link-local VIPs are gated only on lo and in zones
	Zones [MaxZones]atomic.Uint64 // keys, see ZoneKey
}

// The offsets of the fields.
const (
	pageDeadline  = int16(unsafe.Offsetof(Page{}.Deadline))
	pageNoNew     = int16(unsafe.Offsetof(Page{}.NoNew))
	pageOpen      = int16(unsafe.Offsetof(Page{}.Open))
	pageOverflows = int16(unsafe.Offsetof(Page{}.Overflows))
	pageHeld      = int16(unsafe.Offsetof(Page{}.Held))
	pageRoom      = int16(unsafe.Offsetof(Page{}.Room))
	pageUntil     = int16(unsafe.Offsetof(Page{}.Until))
	pageProven    = int16(unsafe.Offsetof(Page{}.Proven))
	pageTerm      = int16(unsafe.Offsetof(Page{}.Term))
	pageHolder    = int16(unsafe.Offsetof(Page{}.Holder))
	pageKeys      = int16(unsafe.Offsetof(Page{}.Keys))
	pageDropped   = int16(unsafe.Offsetof(Page{}.Dropped))
	pageZoned     = int16(unsafe.Offsetof(Page{}.Zoned))
	pageZones     = int16(unsafe.Offsetof(Page{}.Zones))
)
