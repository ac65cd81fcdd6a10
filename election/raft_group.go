package election

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/transport"
)

// raftGroup is this host's instance of one Raft group, shared by all components
// of a node. Its methods run on every host.
type raftGroup struct {
	local   *hostState
	role    groupRole
	info    cluster.Group // the zero value for the default group
	self    raft.ServerID
	name    string         // this host's name
	address netip.AddrPort // this host's address
	now     func() lease.Instant
	log     *zap.Logger

	namesAtStart func() map[string]string // member names by ID, from the log at startup
	witnessFails func() bool              // the last request to the object of the witness has failed
	machine      *cluster.Machine
	view         *lease.View
	protocol     *lease.Protocol
	guard        *lease.Guard // nil until the node has started, like [raftGroup.raft]
	raft         *raft.Raft
	calls        *transport.Transport
	data         *datadir.Store
	settings     atomic.Pointer[Settings]
	changed      broadcast // sent when the replicated state, raft's state, the leader or the lease changes
	resumed      resumption
	compared     atomic.Uint64 // the last term in which this log was found to agree with the leader's
	boundIn      atomic.Uint64 // the last term in which this host has held the VIPs
	overwritten  atomic.Bool   // see [overwriteGuard]
	admitted     sync.Map      // raft.ServerID → lease.Instant: when this leader admitted the member
}

// groupRole answers the questions whose answers differ between the default group and a named group.
type groupRole interface {
	// mayVote returns the waiting members that may become voters.
	mayVote(waiting []raft.ServerID) []raft.ServerID
	// witness returns the group's object in the witness's store; the zero value if there is none.
	witness() cluster.Witness
	// reportedGroups returns [cluster.Member.Groups] for this host's reports to the group.
	reportedGroups() []string
}

// detect returns this host's current T.
func (g *raftGroup) detect() time.Duration { return g.protocol.Detect() }

// leading reports whether this member is the leader, with or without a lease. A
// leader that has abdicated or stopped sending heartbeats does not count, since
// it is only waiting for its successor.
func (g *raftGroup) leading() bool {
	if g.raft.State() != raft.Leader {
		return false
	}
	term := g.raft.CurrentTerm()
	return !g.protocol.HasAbdicated(term) && !g.protocol.IsSilent(term)
}

// leader returns the leader as raft knows it; empty without a leader.
func (g *raftGroup) leader() raft.ServerID {
	_, id := g.raft.LeaderWithID()
	return id
}

// candidates returns the other voters, most recent contact first.
func (g *raftGroup) candidates() []raft.ServerID {
	ids := slices.DeleteFunc(g.view.Voters(), func(id raft.ServerID) bool { return id == g.self })
	slices.SortFunc(ids, func(a, b raft.ServerID) int {
		return int(g.protocol.LastAcked(b) - g.protocol.LastAcked(a))
	})
	return ids
}

// grace returns how long the previous leader waits to regain its lease, or 0 if
// it does not.
func (g *raftGroup) grace() time.Duration {
	_, lost := g.protocol.Lost()
	if leader, _ := g.machine.State().Member(string(lost)); leader.Healthy {
		return leader.Grace
	}
	return 0
}

// order returns the voters except the failed leader, best candidate first. All
// members compute the same order.
func (g *raftGroup) order() []raft.ServerID {
	_, lost := g.protocol.LastHeard()
	ids := slices.DeleteFunc(g.view.Voters(), func(id raft.ServerID) bool { return id == lost })
	slices.SortFunc(ids, g.successorOrder(lost))
	return ids
}

// successorOrder returns a comparator that ranks members as successors of holder,
// see [cluster.Compare].
func (g *raftGroup) successorOrder(holder raft.ServerID) func(a, b raft.ServerID) int {
	st := g.machine.State()
	known := func(id raft.ServerID) cluster.Member {
		found, _ := st.Member(string(id))
		return found
	}
	before := known(holder)
	return func(a, b raft.ServerID) int {
		return cmp.Or(before.CompareSuccessors(known(a).Beside(before), known(b).Beside(before)), cluster.CompareNames(string(a), string(b)))
	}
}
