package election

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// A drill is a failover that an operator starts on purpose, to see how long clients are without service. One member
// conducts it: it has the holder hand over or simulate a crash, has an uninvolved member probe the service, and
// collects what each has seen.
//
// The daemon does all that. This file only gives it the call between the members, the list of past drills in the
// replicated state, and the simulated crash.

// DrillCall is a request from one member to another during a drill.
type DrillCall struct {
	Step   DrillStep     `json:"step"`             // what the recipient is to do
	Drill  cluster.Drill `json:"drill"`            // just the kind, or the drill in progress
	To     string        `json:"to,omitempty"`     // for a switchover: the successor's name or ID; empty for the best one
	Back   bool          `json:"back,omitempty"`   // fail back afterwards
	Target string        `json:"target,omitempty"` // the URL to probe
}

// DrillStep is the action that a [DrillCall] requests.
type DrillStep string

// The steps of a drill, each with the member that is asked to take it.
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
	Steps  []cluster.DrillStep `json:"steps,omitempty"`  // for DrillTell: what has happened on this host
	View   *cluster.DrillView  `json:"view,omitempty"`   // for DrillTell: what its probes have seen, if it made any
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

// Vanish simulates a crash of this host: it closes the gate, gives up the lease of the present term, and drops the
// group's peer traffic for d. The other members notice only the silence. That is safe, because it never opens the gate
// and only loses messages.
func (n *Node) Vanish(d time.Duration) {
	// The traffic stops first, so that the peers learn nothing of what follows.
	n.peers.Port.Mute(d)
	n.group.StepDown(n.group.Raft.CurrentTerm(), "a drill simulates a crash")
}
