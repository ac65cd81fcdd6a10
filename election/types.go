package election

import (
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/holders"
	"github.com/vipd/vipd/election/pki"
	"github.com/vipd/vipd/election/recovery"
	"github.com/vipd/vipd/election/restore"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/switchover"
)

// This file has the public names for what the internal packages declare.

// Settings may change while a member runs, see [Node.Set].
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

func (s Settings) internal() group.Settings {
	return group.Settings{
		Addresses: s.Addresses,
		Pair:      s.Pair,
		Grace:     s.Grace,
		Fences:    s.Fences,
		Idle:      s.Idle,
		Forms:     (*group.Formation)(s.Forms),
		Groups:    s.Groups,
		NoAddress: s.NoAddress,
	}
}

// Formation configures automatic bootstrap: hosts join or create a cluster without an operator's command.
type Formation group.Formation

// Record is what a node passes on to the process that replaces its own; see [lease.Record].
type Record group.Record

// DefaultPort is the peer port for addresses that do not specify one.
const DefaultPort = rpc.DefaultPort

// Condition is the health and priority that a host reports to its cluster.
type Condition fitness.Condition

// Of returns m updated with c.
func (c Condition) Of(m cluster.Member) cluster.Member { return fitness.Condition(c).Of(m) }

// Equal reports whether c and o are identical.
func (c Condition) Equal(o Condition) bool { return fitness.Condition(c).Equal(fitness.Condition(o)) }

// Move is a switchover request.
type Move switchover.Move

// Moved is the holder's response after a switchover.
type Moved switchover.Moved

// Rhythm is a load balancer's probe schedule for a host. Hosts exchange durations, since their clocks differ.
type Rhythm switchover.Rhythm

// Claim is a new holder's fencing plan: what it must do before it binds the VIPs.
type Claim holders.Claim

// Trust is the state of this host's certificate and the cluster's CA.
type Trust pki.Trust

// Recovery turns a stopped member into the only member of a new cluster after a permanent quorum loss. No program can
// verify that the loss is permanent. If the other members are merely partitioned, they keep a holder too, and the result
// is split brain.
type Recovery recovery.Recovery

// ErrDiverged is returned by [Node.Run] on a host whose log contradicts the leader's, or that was restored from a backup
// with other voters, which may have elected it. The next [Open] discards the log.
var ErrDiverged = restore.ErrDiverged

// ErrNoSuccessor says that no member can take over.
var ErrNoSuccessor = switchover.ErrNoSuccessor
