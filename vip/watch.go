package vip

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/wait"
)

// Changes collects the changes that Watch and WatchOrder have seen and
// Gate.CheckChanges has not processed yet. It is safe for concurrent use.
type Changes struct {
	changed wait.Signal
	count   atomic.Uint64 // total number of changes, including those of addresses

	mu          sync.Mutex
	links       map[int]bool // by index; true if the interface was deleted, though the index may have been reused
	all         bool         // some changes are unknown
	subscribers []sharer

	approved map[int]programOrder // by index: the program order that CheckChanges last approved
}

// sharer is a subscriber to another Changes, see Share.
type sharer struct {
	*Changes
	of *Binder
}

// NewChanges returns an empty Changes.
func NewChanges() *Changes {
	return &Changes{changed: wait.NewSignal(), links: make(map[int]bool)}
}

// Told returns a channel that is signalled after a change. Signals may be
// coalesced.
func (c *Changes) Told() <-chan struct{} { return c.changed }

// take returns the changes since the last call.
func (c *Changes) take() (links map[int]bool, all bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	links = c.links
	all = c.all
	c.links = make(map[int]bool)
	c.all = false
	return links, all
}

// note records a change of an interface. Index 0 means any interface.
func (c *Changes) note(index int, gone bool) {
	c.mu.Lock()
	c.all = c.all || index == 0
	c.links[index] = c.links[index] || gone
	also := c.subscribers
	c.mu.Unlock()
	c.notify()
	for _, other := range also {
		other.note(index, gone)
	}
}

// Doubt marks everything as changed.
func (c *Changes) Doubt() { c.note(0, false) }

// noteAddress signals a change of an address. The zero Addr means any address.
func (c *Changes) noteAddress(address netip.Addr) {
	c.mu.Lock()
	also := c.subscribers
	c.mu.Unlock()
	c.notify()
	for _, other := range also {
		if !address.IsValid() || slices.Contains(addresses(other.of.Config()), address) || other.of.dependsOn(address) {
			other.noteAddress(address)
		}
	}
}

// Share forwards the changes of c to other until stop is called, but address
// changes only for b's VIPs and what their form depends on. Initially, everything counts as changed.
//
// One Watch can thus serve many gates, which matters because each address
// renewal is a message to every Watch on the host. And when many groups move,
// none has to recheck its VIPs for the others' moves.
func (c *Changes) Share(other *Changes, b *Binder) (stop func()) {
	c.mu.Lock()
	c.subscribers = append(slices.Clone(c.subscribers), sharer{other, b})
	c.mu.Unlock()
	other.Doubt()
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.subscribers = slices.DeleteFunc(slices.Clone(c.subscribers), func(o sharer) bool { return o.Changes == other })
	}
}

// Watch records changes of interfaces, addresses and tc objects in the network
// namespace until ctx is done, and then returns nil. After each subscription,
// it marks everything as changed and calls ready. Lifetime renewals by Bind do
// not count as changes.
//
// If messages were lost (ENOBUFS) or the subscription broke, it marks
// everything as changed and continues. It returns an error only if it cannot
// subscribe. The kernel does not report tcx attachments, see [WatchOrder].
func Watch(ctx context.Context, changes *Changes, ready func()) error {
	for ctx.Err() == nil {
		if err := watch(ctx, changes, ready); err != nil {
			return fmt.Errorf("watch links and addresses: %w", explainNetlink(err))
		}
	}
	return nil
}

// maxMessageSize is the maximum size of an rtnetlink message in bytes.
const maxMessageSize = 64 << 10

// withoutRenewals returns a socket filter that drops the notifications for mere lifetime renewals, which
// [Binder.Renew] may cause every second. The kernel sends RTM_NEWADDR for both new
// and renewed addresses, but only a new one has equal creation and update times
// (cstamp and tstamp in struct ifa_cacheinfo, in hundredths of a second).
func withoutRenewals() []bpf.Instruction {
	const attributes = unix.SizeofNlMsghdr + unix.SizeofIfAddrmsg
	const (
		made    = unix.SizeofRtAttr + 8
		changed = unix.SizeofRtAttr + 12
	)
	newAddress := binary.BigEndian.Uint16(binary.NativeEndian.AppendUint16(nil, unix.RTM_NEWADDR)) // the filter loads in network byte order
	return []bpf.Instruction{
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
	}
}

// watch records changes for the lifetime of one subscription. It fails only if
// it cannot subscribe.
func watch(ctx context.Context, changes *Changes, ready func()) error {
	socket, err := netstate.Subscribe(withoutRenewals(), unix.RTNLGRP_LINK, unix.RTNLGRP_TC, unix.RTNLGRP_IPV4_IFADDR, unix.RTNLGRP_IPV6_IFADDR)
	if err != nil {
		return err
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })() // unblocks Read
	changes.Doubt()
	ready()
	noteAll(socket, changes)
	return nil
}

// noteAll records changes until a read fails. Lost messages are not a failure.
func noteAll(socket io.Reader, changes *Changes) {
	buffer := make([]byte, maxMessageSize)
	for {
		n, err := socket.Read(buffer)
		if err == nil {
			var messages []syscall.NetlinkMessage
			messages, err = syscall.ParseNetlinkMessage(buffer[:n])
			noteEach(messages, changes)
		}
		switch {
		case errors.Is(err, unix.ENOBUFS):
			changes.Doubt()
		case err != nil:
			return
		}
	}
}

func noteEach(messages []syscall.NetlinkMessage, changes *Changes) {
	for _, m := range messages {
		if m.Header.Type == unix.RTM_NEWADDR || m.Header.Type == unix.RTM_DELADDR {
			changes.noteAddress(addressIn(m))
		} else {
			changes.note(linkOf(m))
		}
	}
}

// addressIn returns the local address in an address message (struct ifaddrmsg
// and IFA_LOCAL, or IFA_ADDRESS without a peer: rtnetlink(7)), or the zero Addr
// if there is none.
func addressIn(m syscall.NetlinkMessage) (found netip.Addr) {
	if len(m.Data) < unix.SizeofIfAddrmsg || len(m.Data)%unix.RTA_ALIGNTO != 0 { // otherwise ParseRouteAttr reads past the end
		return found
	}
	attributes, _ := nl.ParseRouteAttr(m.Data[unix.SizeofIfAddrmsg:])
	for _, a := range attributes {
		if a.Attr.Type == unix.IFA_LOCAL || (a.Attr.Type == unix.IFA_ADDRESS && !found.IsValid()) {
			found, _ = netip.AddrFromSlice(a.Value)
		}
	}
	return found
}

// linkOf returns the interface index in a link or tc message, and whether the
// interface was deleted (struct ifinfomsg and struct tcmsg: rtnetlink(7)). The
// index is 0 if the message is too short. A bridge also sends RTM_DELLINK when
// a port merely leaves it, which does not count as a deletion.
func linkOf(m syscall.NetlinkMessage) (index int, gone bool) {
	if len(m.Data) < unix.SizeofIfInfomsg {
		return 0, false
	}
	return int(binary.NativeEndian.Uint32(m.Data[4:])), m.Header.Type == unix.RTM_DELLINK && m.Data[0] == unix.AF_UNSPEC
}

// notify counts a change and signals Told.
func (c *Changes) notify() {
	c.count.Add(1)
	c.changed.Send()
}
