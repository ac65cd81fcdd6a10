package group

import "slices"

// RestoreState says which logs have not caught up after a restore.
type RestoreState struct {
	All      bool           `json:"all,omitempty"`      // the cluster's log, which lists the groups, has not
	Groups   []string       `json:"groups,omitempty"`   // by ID; replaced, never modified
	Shared   bool           `json:"shared,omitempty"`   // a peer has listed other voters than this host
	Diverged bool           `json:"diverged,omitempty"` // all logs must be discarded, see [ErrDiverged]
	Discard  []string       `json:"discard,omitempty"`  // the groups whose logs must be, by ID
	Voters   []VoterAddress `json:"voters,omitempty"`   // of the cluster, according to the peer that has revealed the restore
	Yielded  bool           `json:"yielded,omitempty"`  // the cause is the takeover of a pair's other host, not a backup
	Count    int            `json:"-"`                  // restores noticed since the start
}

// VoterAddress is a voter and the address at which it answers.
type VoterAddress struct {
	ID      string `json:"id"`
	Address string `json:"address"`
}

// Pending reports whether any log has not caught up.
func (r RestoreState) Pending() bool { return r.All || len(r.Groups) > 0 }

// Discards reports whether any log must be discarded at the next start.
func (r RestoreState) Discards() bool { return r.Diverged || len(r.Discard) > 0 }

// Restored reports whether this host's data directory was restored from a backup, and this group's log has
// not caught up.
func (g *Group) Restored() bool {
	r := g.Host.Restore()
	return r.All || slices.Contains(r.Groups, g.Info.ID)
}
