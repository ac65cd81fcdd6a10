package maintenance

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
)

// Freeze asks the leader to block switchovers across the cluster. The VIPs
// still move if the lease is lost, the daemon is stopped or the holder becomes
// ineligible. Freezing a frozen cluster keeps the name of the host that froze
// it first. A freeze or thaw on the default group's node also covers dormant
// groups and those added later.
func (m *Orders) Freeze(ctx context.Context) error {
	return FreezeCall.CallLeader(ctx, m.peers, cluster.Freeze{By: m.group.Name, Time: time.Now()})
}

// Thaw undoes Freeze.
func (m *Orders) Thaw(ctx context.Context) error {
	return ThawCall.CallLeader(ctx, m.peers, rpc.None{})
}

// Frozen returns the freeze as far as this host knows, or nil if the cluster is
// not frozen.
func (m *Orders) Frozen() *cluster.Freeze { return m.group.Machine.State().Frozen }

// CommitFreeze freezes this node's group, or thaws it if f is nil. That
// supersedes any freezes that the group has missed. It runs on the leader.
func (m *Orders) CommitFreeze(ctx context.Context, f *cluster.Freeze) error {
	return m.replicator.Commit(ctx, cluster.Command{Freeze: f, Thaw: f == nil, FreezesSeen: m.missedFreezes()})
}

// missedFreezes returns [cluster.GroupInfo.MissedFreezes] for the group of this node.
func (m *Orders) missedFreezes() uint64 {
	g, _ := m.group.Host.Cluster.Machine.State().Group(m.group.Info.Name)
	return g.MissedFreezes
}

// InheritFreeze copies the freeze of the cluster into a group that was not running when the cluster was frozen or
// thawed. It runs on the leader.
func (m *Orders) InheritFreeze(ctx context.Context) error {
	missed := func() bool { return m.missedFreezes() > m.group.Machine.State().FreezesSeen }
	if !missed() {
		return nil
	}
	if err := m.replicator.Barrier(ctx); err != nil || !missed() { // a new leader may not have applied its log
		return err
	}
	return m.CommitFreeze(ctx, m.group.Host.Cluster.Machine.State().Frozen)
}

// Appointment returns the scheduled switchover, as far as this host knows. A new leader first waits for a commit: while it
// replays its log, it may see one that is over or cancelled.
func (m *Orders) Appointment() cluster.Appointment {
	if scheduled := !m.group.Machine.State().Appointment.At.IsZero(); scheduled && m.group.Leading() && m.replicator.AwaitState(context.Background()) != nil {
		return cluster.Appointment{}
	}
	return m.group.Machine.State().Appointment
}

// Appoint asks the leader to replace the scheduled switchover; the zero value
// cancels it. The daemon on whichever member leads at that time carries it out.
func (m *Orders) Appoint(ctx context.Context, a cluster.Appointment) error {
	return apiAppoint.CallLeader(ctx, m.peers, a)
}
