package group

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
)

// This file tells from the heartbeats which members are up. Only a leader hears from all of them, in their
// acknowledgements; a follower hears only its leader. T is the failure detection timeout.
//
// Silence proves nothing about a member, which may be partitioned and still run its service. The answers serve to
// refuse an action that would cost the quorum, such as fencing a voter that is needed, and to inform operators.

// Reachable reports whether a peer has acknowledged a request sent within the last T. A follower sends no requests, and
// so soon reaches only itself.
func (g *Group) Reachable(id raft.ServerID) bool {
	return id == g.Self || g.Now().Sub(g.Protocol.LastAcked(id)) < g.Detect()
}

// Contact returns the time since the last contact with a member, or -1 if this host cannot know. leader is the present
// leader, or empty. A follower knows only about the leader that it has last heard.
func (g *Group) Contact(id, leader raft.ServerID) time.Duration {
	if id == g.Self {
		return 0
	}
	// A member with no contact in this term has been unreachable at least since
	// it began.
	at := max(g.Protocol.LastAcked(id), g.Protocol.LedSince())
	if admitted, ok := g.Admitted.Load(id); ok {
		at = max(at, admitted.(lease.Instant))
	}
	last, heard := g.Protocol.LastHeard()
	led := leader == "" && last < at // this host is partitioned and was the leader before
	if leader != g.Self && !led {
		at = last
		if heard != id {
			return -1
		}
	}
	if at == 0 {
		return -1
	}
	return g.Now().Sub(at)
}

// IsUnheard reports whether a host has not answered in this host's last term as leader, although it was a member when
// that began. A store is called only when its vote is needed.
func (g *Group) IsUnheard(id raft.ServerID) bool {
	admitted, ok := g.Admitted.Load(id)
	isNew := ok && admitted.(lease.Instant) >= g.Protocol.LedSince()
	return id != g.Self && !lease.IsStored(id) && !isNew && g.Protocol.LastAcked(id) == 0
}

// quorum says how many voters an election needs and how many can be reached.
type quorum struct{ Needed, Reachable int }

// QuorumWithout returns the quorum of the voters other than gone, which may be empty.
func (g *Group) QuorumWithout(gone raft.ServerID) quorum {
	voters := slices.DeleteFunc(g.View.Voters(), func(id raft.ServerID) bool { return id == gone })
	q := quorum{Needed: len(voters)/2 + 1}
	for _, id := range voters {
		if g.Reachable(id) {
			q.Reachable++
		}
	}
	return q
}

// HasLostQuorum reports whether this leader has lost its lease for lack of answers. Raft steps down only later, and an
// entry in between would win this host the next election, whatever the priorities.
func (g *Group) HasLostQuorum() bool {
	voters := g.View.Voters()
	silent := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool {
		return id == g.Self || g.Now().Sub(g.Protocol.LastAcked(id)) < g.Protocol.Length()
	})
	if 2*len(silent) < len(voters) {
		return false
	}
	_, until := g.Protocol.Current() // a lease through a store outlasts its last answer by more
	return until == 0
}

// HasQuorumWithout reports whether this leader would keep its quorum if those members were switched off. Unlike a
// removal, switching a member off does not lower the quorum. Switching off members that are unreachable already costs
// nothing, and so is always allowed.
func (g *Group) HasQuorumWithout(gone []string) bool {
	q := g.QuorumWithout("")
	lost := 0
	for _, id := range g.View.Voters() {
		if slices.Contains(gone, string(id)) && g.Reachable(id) {
			lost++
		}
	}
	return lost == 0 || q.Reachable-lost >= q.Needed
}

// MissesLeader reports whether this host has not heard a leader for longer than an ordinary failover takes.
func (g *Group) MissesLeader() bool {
	heard, _ := g.Protocol.LastHeard()
	return g.Leader() != g.Self && g.Now().Sub(heard) > g.Detect()*3/2
}

// IsReplicated reports whether the reachable members have this host's log, and
// thus its configuration. It is always true on a follower, whose log came from
// another host.
func (g *Group) IsReplicated() bool {
	last := g.Raft.LastIndex()
	return !g.Leading() || !slices.ContainsFunc(g.Candidates(), func(id raft.ServerID) bool {
		return g.Reachable(id) && g.Guard.Matched(id) < last
	})
}
