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
// The daemon does all that. This file only gives it the list of past drills in the replicated state, and
// the simulated crash.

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
