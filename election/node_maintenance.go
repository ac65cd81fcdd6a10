package election

import (
	"context"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/maintenance"
)

// Maintenance holds what an operator has decided about a group's service.
type Maintenance struct {
	group  *group.Group
	orders *maintenance.Orders
}

// Maintenance returns that of this node's group.
func (n *Node) Maintenance() Maintenance { return Maintenance{group: n.group, orders: n.orders} }

// Halt returns who has stopped the service and when, or nil, as far as this host has applied the log. An order that a later
// entry ends does not count, so the replay after a restart stops nothing. It does not block.
func (m Maintenance) Halt() *cluster.Freeze { return m.orders.Halt() }

// Halted is for a new leader, which is sure to have the order in its log, but may not have applied it yet. It needs no
// commit, so the service also starts while the disks are full.
func (m Maintenance) Halted() bool { return m.orders.Halted() }

// SetHalted asks the leader to keep the service stopped on all hosts, or to end that.
func (m Maintenance) SetHalted(ctx context.Context, halted bool) error {
	return m.orders.SetHalted(ctx, halted)
}

// Unmanaged returns what SetUnmanaged has last stored.
func (m Maintenance) Unmanaged() bool { return m.orders.Unmanaged() }

// SetUnmanaged stores whether vipd leaves the service alone on this host.
func (m Maintenance) SetUnmanaged(unmanaged bool) error { return m.orders.SetUnmanaged(unmanaged) }

// Freeze asks the leader to block switchovers across the cluster. The VIPs
// still move if the lease is lost, the daemon is stopped or the holder becomes
// ineligible. Freezing a frozen cluster keeps the name of the host that froze
// it first. A freeze or thaw on the default group's node also covers dormant
// groups and those added later.
func (n *Node) Freeze(ctx context.Context) error { return n.orders.Freeze(ctx) }

// Thaw undoes Freeze.
func (n *Node) Thaw(ctx context.Context) error { return n.orders.Thaw(ctx) }

// Frozen returns the freeze as far as this host knows, or nil if the cluster is
// not frozen.
func (n *Node) Frozen() *cluster.Freeze { return n.orders.Frozen() }

// Appointment returns the scheduled switchover, as far as this host knows. A new leader first waits for a commit: while it
// replays its log, it may see one that is over or cancelled.
func (n *Node) Appointment() cluster.Appointment { return n.orders.Appointment() }

// Appoint asks the leader to replace the scheduled switchover; the zero value
// cancels it. The daemon on whichever member leads at that time carries it out.
func (n *Node) Appoint(ctx context.Context, a cluster.Appointment) error {
	return n.orders.Appoint(ctx, a)
}
