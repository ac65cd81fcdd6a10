package election

import (
	"context"
	"fmt"
	"slices"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
)

// SetPaused persists whether an operator has excluded this host from holding.
// It does nothing else; the caller reports the pause in its next Condition. On
// the default group's node, it also covers groups that are not running on this
// host: dormant ones and those added later.
func (n *Node) SetPaused(paused bool) error {
	err := n.identity.Change(func(id *datadir.Identity) error {
		n.role.setPaused(id, paused)
		return nil
	})
	if err != nil {
		return fmt.Errorf("record the pause: %w", err)
	}
	return nil
}

func setPausedIn(id *datadir.Identity, g cluster.GroupInfo, paused bool) {
	id.PausedIn = slices.DeleteFunc(slices.Clone(id.PausedIn), func(group string) bool { return group == g.ID })
	if paused {
		id.PausedIn = append(id.PausedIn, g.ID)
	}
}

// Paused returns what SetPaused last stored, even before a restart.
func (n *Node) Paused() bool { return n.role.paused(n.identity.Get()) }

// PauseMember asks another member, given by name or ID, to pause or resume. It
// needs no leader.
func (n *Node) PauseMember(ctx context.Context, who string, paused bool) error {
	if err := n.peers.CheckMember(); err != nil {
		return err
	}
	s, m, ok := n.group.Find(who)
	if !ok {
		return cluster.UnknownMember(who)
	}
	if lease.IsStored(s.ID) {
		return cluster.Unknown(m.Name+" is only a vote, and never holds", "name a host; `vipd status` lists them")
	}
	if err := apiPause.Call(ctx, n.peers, string(s.Address), paused); err != nil {
		return fmt.Errorf("%s did not receive the command: %w", m.Name, err)
	}
	return nil
}

// handlePause executes a pause or resume that an operator requested on another
// member.
func (n *Node) handlePause(ctx context.Context, paused bool) error {
	_, by, _ := n.group.Find(rpc.CallerOf(ctx).ID)
	n.group.Log.Info("an operator ran a command on another member", zap.Bool("paused", paused), zap.String("member", by.Name))
	return n.handlers.Load().Pause(ctx, paused)
}

// Preferred says why this host should preempt the current holder, or returns ""
// if it should not; see [cluster.Member.Preempts].
func (n *Node) Preferred() string {
	st := n.group.Machine.State()
	holder, known := st.Member(string(n.group.Leader()))
	if !known || holder.ID == string(n.group.Self) || n.Resuming() {
		return ""
	}
	me := n.Reporter.Reported()
	me = me.Beside(holder)
	if !n.Reporter.KnowsCloud() || st.Frozen != nil || !n.group.IsVoter(n.group.Self) || !me.Preempts(holder, n.HeldDown()) {
		return ""
	}
	return cluster.Ranks(me, holder)
}
