package group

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
	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/internal/wait"
)

// Group is this host's instance of one Raft group, shared by all components
// of a node. Its methods run on every host.
type Group struct {
	Host    *Host
	Role    Role
	Info    cluster.GroupInfo // the zero value for the default group
	Self    raft.ServerID
	Name    string         // this host's name
	Address netip.AddrPort // this host's address
	Now     func() lease.Instant
	Log     *zap.Logger

	NamesAtStart func() map[string]string // member names by ID, from the log at startup
	WitnessFails func() bool              // the last request to the object of the witness has failed
	Machine      *cluster.Machine
	View         *lease.View
	Protocol     *lease.Protocol
	Guard        *lease.Guard // nil until the node has started, like the next two
	Ballot       *lease.Ballot
	Raft         *raft.Raft
	Calls        *raftio.Transport
	Data         *datadir.Store
	Settings     atomic.Pointer[Settings]
	Changed      wait.Broadcast // sent when the replicated state, raft's state, the leader or the lease changes
	Resumed      resumption
	Compared     atomic.Uint64 // the last term in which this log was found to agree with the leader's
	BoundIn      atomic.Uint64 // the last term in which this host has held the VIPs
	Overwritten  atomic.Bool   // Raft has replaced applied entries, so the log must be discarded
	Admitted     sync.Map      // raft.ServerID → lease.Instant: when this leader admitted the member
}

// Role answers the questions whose answers differ between the default group and a named group.
type Role interface {
	// MayVote returns the waiting members that may become voters.
	MayVote(waiting []raft.ServerID) []raft.ServerID
	// Witness returns the group's object in the witness's store; the zero value if there is none.
	Witness() cluster.Witness
	// ReportedGroups returns [cluster.Member.Groups] for this host's reports to the group.
	ReportedGroups() []string
}

// Detect returns this host's current T.
func (g *Group) Detect() time.Duration { return g.Protocol.Detect() }

// Leading reports whether this member is the leader, with or without a lease. A
// leader that has abdicated or stopped sending heartbeats does not count, since
// it is only waiting for its successor.
func (g *Group) Leading() bool {
	if g.Raft.State() != raft.Leader {
		return false
	}
	term := g.Raft.CurrentTerm()
	return !g.Protocol.HasAbdicated(term) && !g.Protocol.IsSilent(term)
}

// StepDown gives up the lease of term for good, and returns with the gate closed (Rule "abdication"). The parts of a
// node abdicate only through this method. reason goes to the debug log if this member was leading.
//
// Raft still regards the member as the leader. Unless the caller hands the leadership over, the member stops sending
// heartbeats after 2 T, which forces an election.
func (g *Group) StepDown(term uint64, reason string) {
	// After the abdication, Leading always reports false.
	wasLeading := g.Leading()
	g.Protocol.Abdicate(term)
	if wasLeading {
		g.Log.Debug("this host has stepped down as the leader", zap.Uint64("term", term), zap.String("reason", reason))
	}
}

// Leader returns the leader that this member knows; empty without a leader.
func (g *Group) Leader() raft.ServerID {
	_, id := g.knownLeader()
	return id
}

// LeaderAddress returns the address of [Group.Leader].
func (g *Group) LeaderAddress() string {
	address, _ := g.knownLeader()
	return string(address)
}

// knownLeader returns Raft's leader. While a write hangs Raft learns of no new one, so the heartbeats count instead.
func (g *Group) knownLeader() (raft.ServerAddress, raft.ServerID) {
	if g.Data.Condition().Hangs {
		if id, term := g.Guard.UnseenLeader(); term >= g.Raft.CurrentTerm() && id != "" {
			server, _, _ := g.Find(string(id))
			return server.Address, id
		}
	}
	return g.Raft.LeaderWithID()
}

// Candidates returns the other voters, most recent contact first.
func (g *Group) Candidates() []raft.ServerID {
	ids := slices.DeleteFunc(g.View.Voters(), func(id raft.ServerID) bool { return id == g.Self })
	slices.SortFunc(ids, func(a, b raft.ServerID) int {
		return int(g.Protocol.LastAcked(b) - g.Protocol.LastAcked(a))
	})
	return ids
}

// Grace returns how long the previous leader waits to regain its lease, or 0 if
// it does not.
func (g *Group) Grace() time.Duration {
	_, lost := g.Protocol.Lost()
	if leader, _ := g.Machine.State().Member(string(lost)); leader.Healthy {
		return leader.Grace
	}
	return 0
}

// Order returns the voters except the failed leader, best candidate first. All
// members compute the same order.
func (g *Group) Order() []raft.ServerID {
	_, lost := g.Protocol.LastHeard()
	ids := slices.DeleteFunc(g.View.Voters(), func(id raft.ServerID) bool { return id == lost })
	slices.SortFunc(ids, g.SuccessorOrder(lost))
	return ids
}

// SuccessorOrder returns a comparator that ranks members as successors of holder,
// see [cluster.Compare].
func (g *Group) SuccessorOrder(holder raft.ServerID) func(a, b raft.ServerID) int {
	st := g.Machine.State()
	known := func(id raft.ServerID) cluster.Member {
		found, _ := st.Member(string(id))
		return found
	}
	before := known(holder)
	return func(a, b raft.ServerID) int {
		return cmp.Or(before.CompareSuccessors(known(a).Beside(before), known(b).Beside(before)), cluster.CompareNames(string(a), string(b)))
	}
}

// BriefTimeout limits a best-effort RPC or commit.
const BriefTimeout = time.Second

// CommitTimeout limits the wait for one log entry to commit.
const CommitTimeout = 10 * time.Second

// NearEnd returns how long before expiry a lease counts as ending. That is
// enough to reset all connections, yet less than a lease ever has left while
// peers respond: 0.2 T at 5 % packet loss (TestSteady).
func (g *Group) NearEnd() time.Duration { return min(g.Detect()/25, 20*time.Millisecond) }

// RaftCallTimeout returns how long one of Raft's own calls may take.
func RaftCallTimeout(detect time.Duration) time.Duration { return max(2*detect, 500*time.Millisecond) }

// CallTimeout is [RaftCallTimeout] for the present detection time.
func (g *Group) CallTimeout() time.Duration { return RaftCallTimeout(g.Protocol.RaftDetect()) }

// ApplyTimeouts passes new timeouts on to Raft and its transport.
func (g *Group) ApplyTimeouts() {
	g.Calls.SetTimeout(g.CallTimeout())
	if err := g.Protocol.SetRaftTimers(g.Raft); err != nil {
		g.Log.Error("cannot change Raft's timeouts; restart vipd", zap.Error(err))
	}
}
