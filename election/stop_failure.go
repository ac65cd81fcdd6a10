package election

import (
	"context"

	"github.com/vipd/vipd/election/cluster"
)

// CommittedStatus is Status once this leader has applied all that earlier leaders have committed. It blocks for one commit.
func (n *Node) CommittedStatus(ctx context.Context) (cluster.Status, error) {
	if err := n.replicator.barrier(ctx); err != nil {
		return cluster.Status{}, err
	}
	return n.Status(), nil
}

// RecordedStopFailure returns the StopFailure that the cluster has recorded for this member.
func (n *Node) RecordedStopFailure() string {
	me, _ := n.machine.State().Member(string(n.self))
	return me.StopFailure
}

// ForgetStopFailure removes the StopFailure from the record of a member that is down. A member that runs reports it again.
func (n *Node) ForgetStopFailure(ctx context.Context, m cluster.Member) error {
	m.StopFailure = ""
	return apiReport.callLeader(ctx, n.peers, m)
}
