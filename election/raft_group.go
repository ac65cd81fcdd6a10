package election

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/transport"
	"github.com/vipd/vipd/internal/report/event"
	"github.com/vipd/vipd/internal/wait"
)

// raftGroup is this host's instance of one Raft group, shared by all components
// of a node. Its methods run on every host.
type raftGroup struct {
	local   *hostState
	role    role
	group   cluster.Group // the zero value for the default group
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
	casting      *casting
	guard        *lease.Guard // nil until the node has started, like [raftGroup.raft]
	raft         *raft.Raft
	calls        *transport.Transport
	leaderPeers  *peers // for calls from the cluster's leader to that of a named group; else nil
	data         *datadir.Store
	settings     atomic.Pointer[Settings]
	changed      broadcast // sent when the replicated state, raft's state, the leader or the lease changes
	resumed      resumption
	compared     atomic.Uint64 // the last term in which this log was found to agree with the leader's
	boundIn      atomic.Uint64 // the last term in which this host has held the VIPs
	overwritten  atomic.Bool   // see [overwriteGuard]
	admitted     sync.Map      // raft.ServerID → lease.Instant: when this leader admitted the member
}

// detect returns this host's current T.
func (m *raftGroup) detect() time.Duration { return m.protocol.Detect() }

// leading reports whether this member is the leader, with or without a lease. A
// leader that has abdicated or stopped sending heartbeats does not count, since
// it is only waiting for its successor.
func (m *raftGroup) leading() bool {
	if m.raft.State() != raft.Leader {
		return false
	}
	term := m.raft.CurrentTerm()
	return !m.protocol.HasAbdicated(term) && !m.protocol.IsSilent(term)
}

// leader returns the leader as raft knows it; empty without a leader.
func (m *raftGroup) leader() raft.ServerID {
	_, id := m.raft.LeaderWithID()
	return id
}

// inConfiguration reports whether id is in this host's latest Raft configuration.
func (m *raftGroup) inConfiguration(id raft.ServerID) bool {
	return slices.ContainsFunc(m.view.Configuration().Servers, func(s raft.Server) bool { return s.ID == id })
}

// isMember reports whether this host is in its own latest Raft configuration.
func (m *raftGroup) isMember() bool { return m.inConfiguration(m.self) }

// isVoter reports whether id is a voter in this host's latest Raft
// configuration.
func (m *raftGroup) isVoter(id raft.ServerID) bool { return slices.Contains(m.view.Voters(), id) }

// find looks up a member by name or ID.
func (m *raftGroup) find(who string) (raft.Server, cluster.Member, bool) {
	st := m.machine.State()
	for _, s := range m.view.Configuration().Servers {
		found, ok := st.Member(string(s.ID))
		if !ok {
			found = cluster.Member{ID: string(s.ID), Name: string(s.Address), Address: string(s.Address), Able: true, Healthy: true} // nothing is known yet
			if name := m.namesAtStart()[found.ID]; name != "" {
				found.Name = name
			}
			if lease.IsStored(s.ID) {
				found.Name, found.Witness = "witness", true
			}
		}
		if found.Name == who || found.ID == who {
			return s, found, true
		}
	}
	return raft.Server{}, cluster.Member{}, false
}

// reachable reports whether a peer has acknowledged a request sent within the
// last T.
func (m *raftGroup) reachable(id raft.ServerID) bool {
	return id == m.self || m.now().Sub(m.protocol.LastAcked(id)) < m.detect()
}

// contact returns the time since the last contact with a member, or -1 if this
// host cannot know.
func (m *raftGroup) contact(id, leader raft.ServerID) time.Duration {
	if id == m.self {
		return 0
	}
	// A member with no contact in this term has been unreachable at least since
	// it began.
	at := max(m.protocol.LastAcked(id), m.protocol.LedSince())
	if admitted, ok := m.admitted.Load(id); ok {
		at = max(at, admitted.(lease.Instant))
	}
	last, heard := m.protocol.LastHeard()
	led := leader == "" && last < at // this host is partitioned and was the leader before
	if leader != m.self && !led {
		if at = last; heard != id {
			return -1
		}
	}
	if at == 0 {
		return -1
	}
	return m.now().Sub(at)
}

// quorum says how many voters an election needs and how many can be reached.
type quorum struct{ needed, reachable int }

func (m *raftGroup) quorumWithout(gone raft.ServerID) quorum {
	voters := slices.DeleteFunc(m.view.Voters(), func(id raft.ServerID) bool { return id == gone })
	q := quorum{needed: len(voters)/2 + 1}
	for _, id := range voters {
		if m.reachable(id) {
			q.reachable++
		}
	}
	return q
}

// candidates returns the other voters, most recent contact first.
func (m *raftGroup) candidates() []raft.ServerID {
	ids := slices.DeleteFunc(m.view.Voters(), func(id raft.ServerID) bool { return id == m.self })
	slices.SortFunc(ids, func(a, b raft.ServerID) int {
		return int(m.protocol.LastAcked(b) - m.protocol.LastAcked(a))
	})
	return ids
}

// grace returns how long the previous leader waits to regain its lease, or 0 if
// it does not.
func (m *raftGroup) grace() time.Duration {
	_, lost := m.protocol.Lost()
	if leader, _ := m.machine.State().Member(string(lost)); leader.Healthy {
		return leader.Grace
	}
	return 0
}

// order returns the voters except the failed leader, best candidate first. All
// members compute the same order.
func (m *raftGroup) order() []raft.ServerID {
	_, lost := m.protocol.LastHeard()
	ids := slices.DeleteFunc(m.view.Voters(), func(id raft.ServerID) bool { return id == lost })
	slices.SortFunc(ids, m.successorOrder(lost))
	return ids
}

// successorOrder returns a comparator that ranks members as successors of holder,
// see [cluster.Compare].
func (m *raftGroup) successorOrder(holder raft.ServerID) func(a, b raft.ServerID) int {
	st := m.machine.State()
	known := func(id raft.ServerID) cluster.Member {
		found, _ := st.Member(string(id))
		return found
	}
	before := known(holder)
	return func(a, b raft.ServerID) int {
		return cmp.Or(before.CompareSuccessors(known(a).Beside(before), known(b).Beside(before)), cluster.CompareNames(string(a), string(b)))
	}
}

// isPair reports whether voters are exactly two hosts that can both hold. That
// is worse than a single voter, because losing either loses the quorum. A
// member without a record is assumed to be able to hold.
func (m *raftGroup) isPair(voters []raft.ServerID) bool {
	return len(voters) == 2 && !slices.ContainsFunc(voters, func(id raft.ServerID) bool {
		_, known, _ := m.find(string(id))
		return known.Witness
	})
}

// pairWarningDelay is how long two hosts may be the only voters before a warning is
// logged. That state is briefly normal during bootstrap.
const pairWarningDelay = time.Minute

// watch warns if two hosts are the only voters. On the leader, it also logs
// when members become unreachable and when they return.
func (m *raftGroup) watch(ctx context.Context) {
	// more is the last time at which the voters were not such a pair.
	silent, warned, more := make(map[raft.ServerID]bool), false, m.now()
	for m.sleepDetectingStall(ctx, coalesce.Wait(max(m.detect(), time.Second))) {
		if voters := m.view.Voters(); !m.knowsAll(voters) || !m.isPair(voters) {
			warned, more = false, m.now()
		} else if !warned && m.now().Sub(more) > pairWarningDelay {
			warned = true
			m.log.Warn("two hosts have the only votes: the loss of either stops the service; add a third host, or a witness")
		}
		if !m.leading() {
			clear(silent)
			continue
		}
		for _, id := range m.candidates() {
			_, other, known := m.find(string(id))
			gone := !m.reachable(id)
			if !known || gone == silent[id] || lease.IsStored(id) { // the daemon logs the state of the object store
				continue
			}
			switch silent[id] = gone; {
			case gone && other.Stopped:
				event.MemberStopped.Info(m.log, zap.String("member", other.Name), zap.String("address", other.Address))
			case gone:
				event.MemberSilent.Warn(m.log, zap.String("member", other.Name), zap.String("address", other.Address))
			default:
				event.MemberBack.Info(m.log, zap.String("member", other.Name), zap.String("address", other.Address))
			}
		}
	}
}

// sleepDetectingStall is like [sleep], and logs a stall of this process if the sleep took much
// too long.
func (m *raftGroup) sleepDetectingStall(ctx context.Context, d time.Duration) bool {
	began := m.now()
	running := wait.Sleep(ctx, d)
	if late := m.now().Sub(began) - d; late > m.detect()/2 {
		event.Stalled.Debug(m.log, zap.Duration("for", late))
	}
	return running
}

// knowsAll reports whether the replicated state has all members in ids.
func (m *raftGroup) knowsAll(ids []raft.ServerID) bool {
	st := m.machine.State()
	return !slices.ContainsFunc(ids, func(id raft.ServerID) bool {
		_, known := st.Member(string(id))
		return !known
	})
}
