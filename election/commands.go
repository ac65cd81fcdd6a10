package election

import (
	"context"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
)

// The methods in this file run on every host. Freeze and Thaw ask the leader.

// SetPaused persists whether an operator has excluded this host from holding.
// It does nothing else; the caller reports the pause in its next Condition. On
// the default group's node, it also covers groups that are not running on this
// host: dormant ones and those added later.
func (n *Node) SetPaused(paused bool) error {
	err := n.identity.change(func(id *datadir.Identity) error {
		n.role.setPaused(id, paused)
		return nil
	})
	if err != nil {
		return fmt.Errorf("record the pause: %w", err)
	}
	return nil
}

func setPausedIn(id *datadir.Identity, g cluster.Group, paused bool) {
	id.PausedIn = slices.DeleteFunc(slices.Clone(id.PausedIn), func(group string) bool { return group == g.ID })
	if paused {
		id.PausedIn = append(id.PausedIn, g.ID)
	}
}

// Paused returns what SetPaused last stored, even before a restart.
func (n *Node) Paused() bool { return n.role.paused(n.identity.get()) }

// PauseMember asks another member, given by name or ID, to pause or resume. It
// needs no leader.
func (n *Node) PauseMember(ctx context.Context, who string, paused bool) error {
	if err := n.peers.checkMember(); err != nil {
		return err
	}
	s, m, ok := n.find(who)
	if !ok {
		return cluster.UnknownMember(who)
	}
	if lease.IsStored(s.ID) {
		return cluster.Unknown(m.Name+" is only a vote, and never holds", "name a host; `vipd status` lists them")
	}
	if err := apiPause.call(ctx, n.peers, string(s.Address), paused); err != nil {
		return fmt.Errorf("%s did not receive the command: %w", m.Name, err)
	}
	return nil
}

// handlePause executes a pause or resume that an operator requested on another
// member.
func (n *Node) handlePause(ctx context.Context, paused bool) error {
	_, by, _ := n.find(callerOf(ctx).ID)
	n.log.Info("an operator ran a command on another member", zap.Bool("paused", paused), zap.String("member", by.Name))
	return n.handlers.Load().Pause(ctx, paused)
}

// Freeze asks the leader to block switchovers across the cluster. The VIPs
// still move if the lease is lost, the daemon is stopped or the holder becomes
// ineligible. Freezing a frozen cluster keeps the name of the host that froze
// it first. A freeze or thaw on the default group's node also covers dormant
// groups and those added later.
func (n *Node) Freeze(ctx context.Context) error {
	return apiFreeze.callLeader(ctx, n.peers, cluster.Freeze{By: n.name, Time: time.Now()})
}

// Thaw undoes Freeze.
func (n *Node) Thaw(ctx context.Context) error {
	return apiThaw.callLeader(ctx, n.peers, none{})
}

// commitFreeze freezes this node's group, or thaws it if f is nil. That
// supersedes any freezes that the group has missed. It runs on the leader.
func (r *membership) commitFreeze(ctx context.Context, f *cluster.Freeze) error {
	return r.replicator.commit(ctx, cluster.Command{Freeze: f, Thaw: f == nil, FreezesSeen: r.missedFreezes()})
}

// missedFreezes returns [cluster.Group.MissedFreezes] for the group of this node.
func (r *membership) missedFreezes() uint64 {
	g, _ := r.local.cluster.machine.State().Group(r.group.Name)
	return g.MissedFreezes
}

// inheritFreeze copies the freeze of the cluster into a group that was not running when the cluster was frozen or
// thawed. It runs on the leader.
func (r *membership) inheritFreeze(ctx context.Context) error {
	missed := func() bool { return r.missedFreezes() > r.machine.State().FreezesSeen }
	if !missed() {
		return nil
	}
	if err := r.replicator.barrier(ctx); err != nil || !missed() { // a new leader may not have applied its log
		return err
	}
	return r.commitFreeze(ctx, r.local.cluster.machine.State().Frozen)
}

// Frozen returns the freeze as far as this host knows, or nil if the cluster is
// not frozen.
func (n *Node) Frozen() *cluster.Freeze { return n.machine.State().Frozen }

// Appointment returns the scheduled switchover, as far as this host knows. A new leader first waits for a commit: while it
// replays its log, it may see one that is over or cancelled.
func (n *Node) Appointment() cluster.Appointment {
	if scheduled := !n.machine.State().Appointment.At.IsZero(); scheduled && n.leading() && n.replicator.awaitState(context.Background()) != nil {
		return cluster.Appointment{}
	}
	return n.machine.State().Appointment
}

// Appoint asks the leader to replace the scheduled switchover; the zero value
// cancels it. The daemon on whichever member leads at that time carries it out.
func (n *Node) Appoint(ctx context.Context, a cluster.Appointment) error {
	return apiAppoint.callLeader(ctx, n.peers, a)
}

// Preferred says why this host should preempt the current holder, or returns ""
// if it should not; see [cluster.Member.Preempts].
func (n *Node) Preferred() string {
	st := n.machine.State()
	holder, known := st.Member(string(n.leader()))
	if !known || holder.ID == string(n.self) || n.Resuming() {
		return ""
	}
	me := n.reported()
	me = me.Beside(holder)
	if !n.reporter.knowsCloud() || st.Frozen != nil || !n.isVoter(n.self) || !me.Preempts(holder, n.HeldDown()) {
		return ""
	}
	return cluster.Ranks(me, holder)
}
