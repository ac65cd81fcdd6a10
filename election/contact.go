package election

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
)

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

// hasLostQuorum reports whether this leader has lost its lease for lack of answers. Raft steps down only later, and an
// entry in between would win this host the next election, whatever the priorities.
func (m *raftGroup) hasLostQuorum() bool {
	voters := m.view.Voters()
	silent := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool {
		return id == m.self || m.now().Sub(m.protocol.LastAcked(id)) < m.protocol.Length()
	})
	if 2*len(silent) < len(voters) {
		return false
	}
	_, until := m.protocol.Current() // a lease through a store outlasts its last answer by more
	return until == 0
}

// hasQuorumWithout reports whether this leader would keep its quorum if those members were switched off.
func (m *raftGroup) hasQuorumWithout(gone []string) bool {
	q, lost := m.quorumWithout(""), 0
	for _, id := range m.view.Voters() {
		if slices.Contains(gone, string(id)) && m.reachable(id) {
			lost++
		}
	}
	return lost == 0 || q.reachable-lost >= q.needed
}

// missesLeader reports whether this host has not heard a leader for longer than an ordinary failover takes.
func (m *raftGroup) missesLeader() bool {
	heard, _ := m.protocol.LastHeard()
	return m.leader() != m.self && m.now().Sub(heard) > m.detect()*3/2
}

// isReplicated reports whether the reachable members have this host's log, and
// thus its configuration. It is always true on a follower, whose log came from
// another host.
func (m *raftGroup) isReplicated() bool {
	last := m.raft.LastIndex()
	return !m.leading() || !slices.ContainsFunc(m.candidates(), func(id raft.ServerID) bool {
		return m.reachable(id) && m.guard.Matched(id) < last
	})
}
