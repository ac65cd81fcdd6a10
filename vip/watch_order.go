package vip

import (
	"context"
	"slices"
	"time"

	bpflink "github.com/cilium/ebpf/link"

	"github.com/vipd/vipd/internal/wait"
)

// programOrder lists an interface's tcx programs for both directions, in execution
// order.
type programOrder [2][]bpflink.AttachedProgram

// WatchOrder polls every second for interfaces whose tcx programs differ from
// those that [Gate.CheckChanges] last approved, until ctx is done. The kernel
// does not report such changes, so Watch cannot see them. One WatchOrder serves
// all gates in a network namespace.
func WatchOrder(ctx context.Context, changes *Changes) {
	for {
		select {
		case <-time.After(wait.Coalesced(time.Second)):
			changes.noteOrder(make(map[int]programOrder))
		case <-ctx.Done():
			return
		}
	}
}

// approve stores the approved program order of each interface. The caller must
// not modify the map afterwards.
func (c *Changes) approve(inOrder map[int]programOrder) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.approved = inOrder
}

// noteOrder compares the programs with the approved ones. It queries each
// interface once and caches the result in now for the other gates.
func (c *Changes) noteOrder(now map[int]programOrder) {
	c.mu.Lock()
	approved := c.approved
	also := c.subscribers
	c.mu.Unlock()
	for index, was := range approved {
		if _, known := now[index]; !known {
			now[index] = programOrderOf(index)
		}
		if is := now[index]; !slices.Equal(was[ingress], is[ingress]) || !slices.Equal(was[egress], is[egress]) {
			c.note(index, false)
		}
	}
	for _, other := range also {
		other.noteOrder(now)
	}
}

// programOrderOf returns no programs if the link has gone.
func programOrderOf(index int) (programs programOrder) {
	for _, d := range []direction{ingress, egress} {
		if found, err := programsOn(index, d); err == nil {
			programs[d] = found.Programs
		}
	}
	return programs
}
