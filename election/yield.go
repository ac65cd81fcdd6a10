package election

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// yieldingLog delays a new leader's first entry while other groups on this host are still electing a leader after the
// same failure. Their votes need the disks, and this group has its lease already. Everything else that a new leader
// writes queues behind that entry. A group with fencing does not wait, since it needs a commit to bind its VIPs.
type yieldingLog struct {
	raft.LogStore
	group *raftGroup
}

// electionPoll is how often a delayed entry checks on the other groups.
const electionPoll = 5 * time.Millisecond

// StoreLogs writes entries to the log. It waits for at most T/2, and half a second.
func (l yieldingLog) StoreLogs(logs []*raft.Log) error {
	if m := l.group; len(logs) == 1 && logs[0].Type == raft.LogNoop && m.view.Leading(logs[0].Term) && !m.settings.Load().Fences && m.hasJustLostLeader() {
		end := m.now().Add(min(m.detect()/2, 500*time.Millisecond))
		for m.now() < end && slices.ContainsFunc(m.host.logs(), func(other *raftGroup) bool { return other != m && other.isElecting() }) {
			time.Sleep(electionPoll)
		}
	}
	return l.LogStore.StoreLogs(logs)
}

// hasJustLostLeader reports whether the last contact with another leader is as old as it is during a failover.
func (m *raftGroup) hasJustLostLeader() bool {
	heard, _ := m.protocol.LastHeard()
	silence := m.now().Sub(heard)
	return heard != 0 && silence > m.detect()*9/10 && silence < 2*m.detect()
}

// isElecting reports whether a failover has begun, and this member has neither acknowledged a new leader nor been
// acknowledged as one.
func (m *raftGroup) isElecting() bool {
	heard, _ := m.protocol.LastHeard()
	return m.hasJustLostLeader() && m.protocol.LedSince() < heard
}
