package group

import (
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/election/lease"
)

// Settings are the fields of [election.Settings], which may change while a member runs.
type Settings struct {
	Addresses []string      // VIPs with prefix lengths, in any order; none on a witness
	Pair      bool          // as the leader, allow two hosts to be the only voters, without a witness
	Grace     time.Duration // how long this host keeps its VIPs and service while trying to regain a lost lease
	Fences    bool          // fence holders that did not release gracefully; must be the same on all members
	Idle      bool          // the group's hooks are not in effect on this host, which so cannot tell whether the group fences
	Forms     *Formation    // nil disables automatic bootstrap
	Groups    []string      // names of the groups in this host's configuration
	NoAddress bool          // the group is configured without an address
}

// SetSettings stores a copy of s with sorted addresses, so that all hosts report them alike.
func (g *Group) SetSettings(s Settings) {
	s.Addresses = slices.Sorted(slices.Values(s.Addresses))
	g.Settings.Store(&s)
}

// Formation configures automatic bootstrap: hosts join or create a cluster
// without an operator's command.
type Formation struct {
	Expect []netip.AddrPort       // all hosts, this host included; the same on all hosts
	Secret func() ([]byte, error) // the same secret on all hosts; called each second; may block

	// MayCreate returns why this host must not create the cluster now. It may block, and may be nil.
	MayCreate func() error
}

// Record is what a node passes on to the process that replaces its own; see [lease.Record].
type Record struct {
	Lease   lease.Record      `json:"lease"`
	Ballot  lease.Reservation `json:"ballot,omitzero"` // the zero value unless all writes have been flushed
	Leading bool              `json:"leading"`
	Applied uint64            `json:"applied"`          // the index of the last applied entry
	Paired  bool              `json:"paired,omitempty"` // the host may use its casting votes
	// Runs has the ended runs that no leader has got yet, as JSON. A slice would make records incomparable.
	Runs string `json:"runs,omitempty"`
}

// resumption is the state of a node that was opened with a [Record].
type resumption struct {
	Record    *Record     // nil after any other start
	Replaying atomic.Bool // the replicated state is older than what the previous process knew
}

// StartedCold reports whether this member leads, and has heard no other leader since its host started.
func (g *Group) StartedCold() bool {
	heard, _ := g.Protocol.LastHeard()
	return heard == 0 && g.Resumed.Record == nil && g.Leading()
}
