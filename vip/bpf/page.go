package bpf

import (
	"sync/atomic"
	"unsafe"
)

// This file defines the layout of the page, which the daemon and the programs access at the same time. Each field is
// read and written atomically, and none has a lock. The programs use the offsets below. `vipd restart` passes the page
// to a process of another release, so a change of the layout needs a new name for its descriptor in package vip.

// Page is the memory that this process shares with the BPF programs. All times
// are CLOCK_BOOTTIME nanoseconds.
type Page struct {
	Deadline atomic.Int64 // the gate is open before this time

	// NoNew is nonzero while an open gate blocks new TCP connections, because the VIPs are about to move.
	NoNew atomic.Uint32
	Open  atomic.Int32 // entries in the relay's table of open connections

	// Held is the last term in which this host has sent a keepalive. It and the fields up to Keys are the relay's: the
	// holder sends keepalives through the tunnel, and only the kernel writes what it learns from them.
	Held      atomic.Uint64
	Room      atomic.Uint32    // the largest frame that fits into one tunnel packet
	Overflows atomic.Uint32    // packets whose connection did not fit into the table of open connections
	Until     atomic.Int64     // the holder is known until this time
	Proven    atomic.Int64     // the round trip to the holder is known to work until this time
	Term      atomic.Uint64    // the holder's term
	Holder    atomic.Uint32    // the holder's address, in the format of struct bpf_tunnel_key
	Keys      [2]atomic.Uint32 // the current and the previous tunnel key

	Dropped atomic.Uint64 // dropped packets, counted by the kernel

	// Zoned is nonzero if link-local VIPs are gated only on lo and on the interfaces in Zones. On another interface,
	// the same link-local address is a different one.
	Zoned atomic.Uint32
	// Zones has a [ZoneKey] for each pair of such a VIP and its interface.
	Zones [MaxZones]atomic.Uint64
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
