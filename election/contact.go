package election

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
)

// reachable reports whether a peer has acknowledged a request sent within the
// last T.
func (g *raftGroup) reachable(id raft.ServerID) bool {
	return id == g.self || g.now().Sub(g.protocol.LastAcked(id)) < g.detect()
}

// contact returns the time since the last contact with a member, or -1 if this
// host cannot know.
func (g *raftGroup) contact(id, leader raft.ServerID) time.Duration {
	if id == g.self {
		return 0
	}
	// A member with no contact in this term has been unreachable at least since
	// it began.
	at := max(g.protocol.LastAcked(id), g.protocol.LedSince())
	if admitted, ok := g.admitted.Load(id); ok {
		at = max(at, admitted.(lease.Instant))
	}
	last, heard := g.protocol.LastHeard()
	led := leader == "" && last < at // this host is partitioned and was the leader before
	if leader != g.self && !led {
		if at = last; heard != id {
			return -1
		}
	}
	if at == 0 {
		return -1
	}
	return g.now().Sub(at)
}

// quorum says how many voters an election needs and how many can be reached.
type quorum struct{ needed, reachable int }

func (g *raftGroup) quorumWithout(gone raft.ServerID) quorum {
	voters := slices.DeleteFunc(g.view.Voters(), func(id raft.ServerID) bool { return id == gone })
	q := quorum{needed: len(voters)/2 + 1}
	for _, id := range voters {
		if g.reachable(id) {
			q.reachable++
		}
	}
	return q
}

// hasLostQuorum reports whether this leader has lost its lease for lack of answers. Raft steps down only later, and an
// entry in between would win this host the next election, whatever the priorities.
func (g *raftGroup) hasLostQuorum() bool {
	voters := g.view.Voters()
	silent := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool {
		return id == g.self || g.now().Sub(g.protocol.LastAcked(id)) < g.protocol.Length()
	})
	if 2*len(silent) < len(voters) {
		return false
	}
	_, until := g.protocol.Current() // a lease through a store outlasts its last answer by more
	return until == 0
}

// hasQuorumWithout reports whether this leader would keep its quorum if those members were switched off.
func (g *raftGroup) hasQuorumWithout(gone []string) bool {
	q, lost := g.quorumWithout(""), 0
	for _, id := range g.view.Voters() {
		if slices.Contains(gone, string(id)) && g.reachable(id) {
			lost++
		}
	}
	return lost == 0 || q.reachable-lost >= q.needed
}

// missesLeader reports whether this host has not heard a leader for longer than an ordinary failover takes.
func (g *raftGroup) missesLeader() bool {
	heard, _ := g.protocol.LastHeard()
	return g.leader() != g.self && g.now().Sub(heard) > g.detect()*3/2
}

// isReplicated reports whether the reachable members have this host's log, and
// thus its configuration. It is always true on a follower, whose log came from
// another host.
func (g *raftGroup) isReplicated() bool {
	last := g.raft.LastIndex()
	return !g.leading() || !slices.ContainsFunc(g.candidates(), func(id raft.ServerID) bool {
		return g.reachable(id) && g.guard.Matched(id) < last
	})
}
