package group

import (
	"slices"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
)

// This file wraps the log that Raft writes, to catch two events that Raft itself passes over:
//
//   - A leader uses a new list of members although it could not write it.
//   - A follower replaces entries that it has already applied. Raft rules that out, but only as long as no member
//     forgets committed entries, which one that was restored from a backup does.

// changeGuard ends the group if its leader can't write a change of members, even on a disk that is merely full. Raft
// adopts the new configuration regardless, and would go on with members that are in no log and return at the next start.
// A follower adopts a configuration only after it has written it.
type changeGuard struct {
	*datadir.Store
	view *lease.View
}

// StoreLogs writes entries to the log.
func (g changeGuard) StoreLogs(logs []*raft.Log) error {
	// Leadership is read before the write, since a leader whose write has failed may step down at once.
	own := slices.ContainsFunc(logs, func(l *raft.Log) bool { return l.Type == raft.LogConfiguration && g.view.Leading(l.Term) })
	err := g.Store.StoreLogs(logs)
	if err != nil && own {
		g.DisableWrites(err)
	}
	return err
}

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
	return yieldingLog{overwriteGuard{changeGuard{g.Data, g.View}, g}, g}
}
