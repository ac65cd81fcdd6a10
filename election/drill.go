package election

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// The methods in this file run on every host.

// DrillCall is a request from one member to another during a drill.
type DrillCall struct {
	Step   DrillStep     `json:"step"`
	Drill  cluster.Drill `json:"drill"`            // just the kind, or the drill in progress
	To     string        `json:"to,omitempty"`     // for a switchover: the successor's name or ID; empty for the best one
	Back   bool          `json:"back,omitempty"`   // fail back afterwards
	Target string        `json:"target,omitempty"` // the URL to probe
}

// DrillStep is the action that a [DrillCall] requests.
type DrillStep string

// The steps of a drill.
const (
	DrillConduct DrillStep = "conduct" // run the whole drill; any member
	DrillBegin   DrillStep = "begin"   // trigger the failover; the holder
	DrillWatch   DrillStep = "watch"   // probe the service; an uninvolved member
	DrillTell    DrillStep = "tell"    // stop probing, and report this host's steps and results
)

// DrillAnswer is the response to a [DrillCall].
type DrillAnswer struct {
	Drill  cluster.Drill       `json:"drill"`            // the drill that has started
	Target string              `json:"target,omitempty"` // the URL that the other members can probe
	Steps  []cluster.DrillStep `json:"steps,omitempty"`
	View   *cluster.DrillView  `json:"view,omitempty"`
}

// CallDrill sends a drill request to a member, given by name or ID.
func (n *Node) CallDrill(ctx context.Context, who string, c DrillCall) (answer DrillAnswer, err error) {
	s, _, ok := n.group.Find(who)
	if !ok {
		return answer, cluster.UnknownMember(who)
	}
	return apiDrill.Call(ctx, n.peers, string(s.Address), c)
}

// RecordDrill adds or updates a drill in the replicated state. It blocks for
// one commit.
func (n *Node) RecordDrill(ctx context.Context, d cluster.Drill) error {
	return n.peers.RetryWithoutLeader(ctx, func() error { return apiDrilled.CallLeader(ctx, n.peers, d) })
}

// Drills returns the recent drills, newest last. The caller must not modify the
// slice.
func (n *Node) Drills() []cluster.Drill { return n.group.Machine.State().Drills }

// Vanish simulates a crash of this host: it closes the gate, gives up the lease
// permanently and drops the group's peer traffic for d, see [link.Lane.Mute].
// That is safe, because it never opens the gate and only loses messages.
func (n *Node) Vanish(d time.Duration) {
	n.peers.Port.Mute(d)
	n.group.StepDown(n.group.Raft.CurrentTerm(), "a drill simulates a crash")
}
