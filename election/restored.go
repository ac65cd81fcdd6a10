package election

import "slices"

// restoreState says which logs have not caught up after a restore.
type restoreState struct {
	All      bool           `json:"all,omitempty"`      // the cluster's log, which lists the groups, has not
	Groups   []string       `json:"groups,omitempty"`   // by ID; replaced, never modified
	Shared   bool           `json:"shared,omitempty"`   // a peer has listed other voters than this host
	Diverged bool           `json:"diverged,omitempty"` // all logs must be discarded, see [ErrDiverged]
	Discard  []string       `json:"discard,omitempty"`  // the groups whose logs must be, by ID
	Voters   []voterAddress `json:"voters,omitempty"`   // of the cluster, according to the peer that has revealed the restore
	Yielded  bool           `json:"yielded,omitempty"`  // the cause is the takeover of a pair's other host, not a backup
	Count    int            `json:"-"`                  // restores noticed since the start
}

type voterAddress struct {
	ID      string `json:"id"`
	Address string `json:"address"`
}

func (r restoreState) pending() bool { return r.All || len(r.Groups) > 0 }

func (r restoreState) discards() bool { return r.Diverged || len(r.Discard) > 0 }

// Restored reports whether this host's data directory was restored from a backup, and this group's log has
// not caught up.
func (g *raftGroup) Restored() bool {
	r := g.local.restore()
	return r.All || slices.Contains(r.Groups, g.info.ID)
}
