package group

import "slices"

// This file says in which groups a host must stay out of elections (Rule "restore" in docs/design.md). A host whose
// data directory was restored from a backup has forgotten votes and entries. It neither votes nor holds in a group
// until its log there has caught up with a leader's. A host that has discarded a log is treated in the same way.
// Package restore maintains the state.

// RestoreState says which logs have not caught up after a restore. The zero value means that all have. It is stored on
// the disk, so that a restart does not lift the restrictions.
type RestoreState struct {
	// All says that the cluster's log has not caught up. That restricts every group, because only that log can tell in
	// which groups this host may have voted.
	All bool `json:"all,omitempty"`
	// Groups has the IDs of the named groups that have yet to catch up. It is replaced, never modified.
	Groups []string `json:"groups,omitempty"`
	// Shared says that the cluster has other voters than this host. A log in which this host is the only voter is then
	// out of date, and must not elect it.
	Shared bool `json:"shared,omitempty"`
	// Diverged says that the logs conflict with the cluster's, and must all be discarded at the next start.
	Diverged bool `json:"diverged,omitempty"`
	// Discard has the IDs of single groups whose logs must be discarded at the next start.
	Discard []string `json:"discard,omitempty"`
	// Voters are the cluster's, according to the peer that has revealed the restore. This host's own log may list
	// members that are long gone.
	Voters []VoterAddress `json:"voters,omitempty"`
	// Yielded says that the cause is no backup, but the takeover of a pair's other host.
	Yielded bool `json:"yielded,omitempty"`
	// Count changes with each restore or conflict that this process notices. Work that began under another count is out
	// of date.
	Count int `json:"-"`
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
