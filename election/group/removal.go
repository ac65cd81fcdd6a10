package group

import (
	"errors"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/hint"
)

// The methods in this file track whether this host was removed from its cluster.

// HandleRemoved handles another member's notice that id was removed from the
// cluster.
func (h *Host) HandleRemoved(id raft.ServerID) error {
	if id != h.Cluster.Self {
		return errors.New("this host is not that member")
	}
	h.NoteRemoved()
	return nil
}

// NoteRemoved records that another member considers this host removed. The host
// is then idle, since no member talks to it. If that member was wrong, the
// leader's next RPC will show it, so no data is erased without an explicit
// command, see `vipd leave`.
func (h *Host) NoteRemoved() {
	if !h.IsRemoved() && !h.IsLeaving() {
		events.SelfRemoved.Warn(h.Cluster.Log, zap.String("hint", hint.Of(cluster.ErrWasRemoved)))
	}
	h.removed.Store(int64(h.Cluster.Now()))
}

// IsLeaving reports whether this host is leaving the cluster voluntarily.
func (h *Host) IsLeaving() bool { return h.Leaving.Load() }

// IsRemoved reports whether this host was told of its removal and has not heard
// from a leader since.
func (h *Host) IsRemoved() bool {
	heard, _ := h.Cluster.Protocol.LastHeard()
	notified := lease.Instant(h.removed.Load())
	return notified != 0 && notified >= heard
}
