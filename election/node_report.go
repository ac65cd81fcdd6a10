package election

import (
	"context"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
)

// SetCondition sets this member's eligibility and health, and reports them to
// the cluster. Long reasons are truncated.
func (n *Node) SetCondition(c Condition) { n.reporter.SetCondition(fitness.Condition(c)) }

// SetReach tells the cluster this host's part in the end-to-end check. The caller must not change it afterwards.
func (n *Node) SetReach(reach cluster.Reach) { n.reporter.SetReach(reach) }

// SetNoService tells the cluster why clients would not be served if this host took over; see [cluster.Member].
func (n *Node) SetNoService(why string) { n.reporter.SetNoService(why) }

// SetCloud reports this host's view of the cloud's scheduled events. Until the
// first call, the cluster keeps what this host reported before its restart.
func (n *Node) SetCloud(c cluster.Cloud) { n.reporter.SetCloud(c) }

// SetSpread tells the cluster [cluster.Member.Successor] and [cluster.Member.ColdStart] of this member.
func (n *Node) SetSpread(successor string, coldStart bool) {
	n.reporter.SetSpread(successor, coldStart)
}

// HasTurn reports whether this host has the maintenance lock, see
// [cluster.Cloud].
func (n *Node) HasTurn() bool { return n.reporter.HasTurn() }

// ServiceFailed returns the last [Condition.ServiceFailed] that has reached the disk.
func (n *Node) ServiceFailed() bool { return n.reporter.ServiceFailed() }

// KilledUnits returns the last argument of [Node.StoreKilledUnits] that has reached the disk.
func (n *Node) KilledUnits() []string { return n.reporter.KilledUnits() }

// StoreKilledUnits notes on this host's disk which units vipd has killed. It may block on a hung disk.
func (n *Node) StoreKilledUnits(units []string) error { return n.reporter.StoreKilledUnits(units) }

// WhyLost explains why this host lost its last lease and what to check. It
// returns "" if that is unknown or the lease was given up. It runs on every
// host.
func (n *Node) WhyLost() string { return n.reporter.WhyLost() }

// LostCode returns the code of [Node.WhyLost], or "".
func (n *Node) LostCode() string { return n.reporter.LostCode() }

// StartedCold reports whether this member leads, and has heard no other leader since its host started.
func (n *Node) StartedCold() bool { return n.group.StartedCold() }

// HeldDown reports whether this member is in its hold-down, see [cluster.History.HoldDown].
func (n *Node) HeldDown() bool { return n.holders.HoldDown(n.reporter.Reported()) > 0 }

// RecordedStopFailure returns the StopFailure that the cluster has recorded for this member.
func (n *Node) RecordedStopFailure() string {
	me, _ := n.group.Machine.State().Member(string(n.group.Self))
	return me.StopFailure
}

// ForgetStopFailure removes the StopFailure from the record of a member that is down. A member that runs reports it again.
func (n *Node) ForgetStopFailure(ctx context.Context, m cluster.Member) error {
	m.StopFailure = ""
	return n.reporter.Send(ctx, m)
}
