package group

import (
	"errors"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
)

// Host is all that the parts of a group know of their host. It leads to no component of the host.
type Host struct {
	Cluster  *Group // the default group, whose log carries the cluster-wide state
	Groups   *Set
	Crowd    *raftio.Crowd
	Identity *Identity
	Restore  func() RestoreState

	OpenStore func(url string) (store.Register, error) // see [election.Config.Store]

	removed atomic.Int64 // the [lease.Instant] of the last call of NoteRemoved; 0 if none
	Leaving atomic.Bool  // see [join.Joiner.Leave]

	turns   queue // see [Group.AwaitTurn]
	reports queue // see [Group.AwaitReportTurn]
}

// NewHost returns the state of a host with an identity. The caller sets the default group, the identity's
// store and the source of the restore state before any group starts.
func NewHost(id datadir.Identity, openStore func(url string) (store.Register, error)) *Host {
	groups := new(Set)
	return &Host{
		Groups:    groups,
		Crowd:     raftio.NewCrowd(func() int { return 1 + groups.Len() }),
		Identity:  &Identity{id: id},
		OpenStore: openStore,
		turns:     newQueue(),
		reports:   newQueue(),
	}
}

// Logs returns the default group and the named groups that are running.
func (h *Host) Logs() []*Group { return append(h.Groups.All(), h.Cluster) }

// LatestTiming returns the newest step of detect that this host knows, from its disk or its log.
func (h *Host) LatestTiming() cluster.Timing {
	id := h.Identity.Get()
	switch logged := h.Cluster.Machine.State().Timing; {
	case logged.Number > id.Timing.Number:
		return logged
	case id.Timing.Number > 0:
		return id.Timing
	}
	return cluster.Timing{Detect: id.Detect}
}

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
		defer h.Cluster.Changed.Send()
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
