package election

import (
	"slices"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
)

// changeGuard ends the group if its leader can't write a change of members, even on a disk that is merely full. Raft
// adopts the new configuration regardless, and would go on with members that are in no log and return at the next start.
// A follower adopts a configuration only after it has written it.
type changeGuard struct {
	*datadir.Store
	view *lease.View
}

// StoreLogs writes entries to the log.
func (g changeGuard) StoreLogs(logs []*raft.Log) error {
	own := slices.ContainsFunc(logs, func(l *raft.Log) bool { return l.Type == raft.LogConfiguration && g.view.Leading(l.Term) })
	err := g.Store.StoreLogs(logs)
	if err != nil && own {
		g.DisableWrites(err)
	}
	return err
}
