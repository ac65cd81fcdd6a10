package election

import (
	"sync/atomic"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/store"
)

// hostState is all that the parts of a group know of their host. It leads to no component of the host.
type hostState struct {
	cluster  *raftGroup // the default group, whose log carries the cluster-wide state
	groups   *groups
	identity *ownIdentity
	restore  func() restoreState

	openStore func(url string) (store.Register, error) // see Config.Store

	removed atomic.Int64 // the [lease.Instant] of the last call of noteRemoved; 0 if none
	leaving atomic.Bool  // see [joiner.Leave]

	turns chan struct{} // semaphore, see [raftGroup.awaitTurn]
}

// newHostState returns the state of a host with an identity. The caller sets the default group, the identity's
// store and the source of the restore state before any group starts.
func newHostState(id datadir.Identity, openStore func(url string) (store.Register, error)) *hostState {
	return &hostState{
		groups:    new(groups),
		identity:  &ownIdentity{id: id},
		openStore: openStore,
		turns:     make(chan struct{}, maxTurns),
	}
}

// logs returns the default group and the named groups that are running.
func (h *hostState) logs() []*raftGroup { return append(h.groups.all(), h.cluster) }

// latestTiming returns the newest step of detect that this host knows, from its disk or its log.
func (h *hostState) latestTiming() cluster.Timing {
	id := h.identity.get()
	switch logged := h.cluster.machine.State().Timing; {
	case logged.Number > id.Timing.Number:
		return logged
	case id.Timing.Number > 0:
		return id.Timing
	}
	return cluster.Timing{Detect: id.Detect}
}
