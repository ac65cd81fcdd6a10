package group

import "github.com/hashicorp/raft"

// This file wraps the log that Raft writes, to catch an event that Raft itself passes over: a follower replaces entries
// that it has already applied. Raft rules that out, but only as long as no member forgets committed entries, which one
// that was restored from a backup does.

// overwriteGuard sets [Group.Overwritten] when Raft replaces entries that this member has applied. Raft never applies
// an index twice, so the replicated state would differ from the leader's for good. Package restore then has the log
// discarded.
type overwriteGuard struct {
	raft.LogStore
	group *Group
}

// DeleteRange deletes the oldest entries after a snapshot, or the newest after a conflict.
func (g overwriteGuard) DeleteRange(from, to uint64) error {
	// Only a range that reaches the end of the log and goes beyond the snapshot is a conflict. Any other is compaction.
	if m := g.group; from <= m.Machine.Applied() && to == m.View.LastIndex() {
		if snapshot, _ := m.View.Snapshot(); to > snapshot {
			m.Overwritten.Store(true)
			m.Changed.Send()
		}
	}
	// The deletion comes last, because the check above needs the old end of the log.
	return g.LogStore.DeleteRange(from, to)
}

// LogStore returns the log that Raft writes to: the data directory, behind the guards of this file and of yield.go.
func (g *Group) LogStore() raft.LogStore {
	return yieldingLog{overwriteGuard{g.Data, g}, g}
}
