package controltest

import (
	"cmp"
	"context"
	"slices"

	"github.com/vipd/vipd/internal/control"
)

// Pause implements control.Daemon.
func (h *Host) Pause(ctx context.Context, t control.Target) error {
	return h.setPaused(ctx, t, true)
}

// Resume implements control.Daemon.
func (h *Host) Resume(ctx context.Context, t control.Target) error {
	return h.setPaused(ctx, t, false)
}

func (h *Host) setPaused(ctx context.Context, t control.Target, paused bool) error {
	unlock, err := h.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	c := h.cluster
	name := cmp.Or(t.Node, h.name)
	if name != h.name {
		if err := c.needMember(name); err != nil {
			return err
		}
	}
	c.paused = slices.DeleteFunc(c.paused, func(other string) bool { return other == name })
	if paused {
		c.paused = append(c.paused, name)
	}
	c.relieve()
	return nil
}

// isPaused is the reason why a paused host does not hold.
const isPaused = "paused by an operator"

// relieve moves the addresses from a paused holder to a member that can take them, unless the
// cluster is frozen.
func (c *Cluster) relieve() {
	if to := c.other(); to != "" && c.frozen == nil && slices.Contains(c.paused, c.holder) {
		c.give(to, isPaused)
	}
}

// Freeze implements control.Daemon.
func (h *Host) Freeze(ctx context.Context) error {
	unlock, err := h.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if err := h.needLeader(); err != nil {
		return err
	}
	if h.cluster.frozen == nil {
		h.cluster.frozen = &control.Frozen{By: h.name, Time: Now()}
	}
	return nil
}

// needLeader rejects a command that needs a leader if this host's cluster has
// none.
func (h *Host) needLeader() error {
	if !h.cluster.has(h.name) {
		return noMember(control.CodeFailed)
	}
	return h.cluster.needLeader()
}

func noMember(code int) error {
	return &control.Error{
		Message: "this host belongs to no cluster",
		Advice:  "to join one, `vipd token create` on a member prints the command to run here; `vipd status` says more",
		Code:    code,
	}
}

// Thaw implements control.Daemon.
func (h *Host) Thaw(ctx context.Context) error {
	unlock, err := h.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if err := h.needLeader(); err != nil {
		return err
	}
	h.cluster.frozen = nil
	h.cluster.relieve()
	return nil
}
