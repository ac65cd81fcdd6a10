package election

import (
	"errors"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/report/event"
)

// The methods in this file track whether this host was removed from its cluster.

// handleRemoved handles another member's notice that id was removed from the
// cluster.
func (h *hostState) handleRemoved(id raft.ServerID) error {
	if id != h.cluster.self {
		return errors.New("this host is not that member")
	}
	h.noteRemoved()
	return nil
}

// noteRemoved records that another member considers this host removed. The host
// is then idle, since no member talks to it. If that member was wrong, the
// leader's next RPC will show it, so no data is erased without an explicit
// command, see [Node.Leave].
func (h *hostState) noteRemoved() {
	if !h.isRemoved() && !h.isLeaving() {
		event.SelfRemoved.Warn(h.cluster.log, zap.String("hint", hint.Of(cluster.ErrWasRemoved)))
	}
	h.removed.Store(int64(h.cluster.now()))
}

// isLeaving reports whether this host is leaving the cluster voluntarily.
func (h *hostState) isLeaving() bool { return h.leaving.Load() }

// isRemoved reports whether this host was told of its removal and has not heard
// from a leader since.
func (h *hostState) isRemoved() bool {
	heard, _ := h.cluster.protocol.LastHeard()
	notified := lease.Instant(h.removed.Load())
	return notified != 0 && notified >= heard
}
