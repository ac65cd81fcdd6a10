package join

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/member"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/hint"
)

// This file takes this host out of its cluster, for `vipd leave`.

// Leave removes this host from its cluster; [election.Node.Run] then returns [election.ErrLeft]. Leave first calls
// handOverAll, which must hand over every group that this host leads. Until Leave returns, this host does not preempt,
// or it would take back what it just handed over.
func (j *Joiner) Leave(ctx context.Context, handOverAll func(context.Context) error) error {
	if !j.group.IsMember() && j.identity.Get().Cluster == "" {
		return cluster.ErrNotMember
	}
	j.group.Host.Leaving.Store(true)
	defer j.group.Host.Leaving.Store(false)
	err := handOverAll(ctx)
	// Ask even if this host is no longer in the configuration, since the removal may not be committed.
	if err == nil && len(j.group.View.Configuration().Servers) > 0 {
		err = j.askToLeave(ctx)
	}
	// Both steps may need the cluster, and then fail for ever on a host that is already out of it.
	if err != nil && !j.isLockedOut(ctx) {
		return err
	}
	// The data goes last. After any failure above, this host may still be a member, and needs its log and its
	// credentials.
	j.forget()
	return nil
}

// askToLeave tries every member, because a host that was removed while
// partitioned knows no leader.
func (j *Joiner) askToLeave(ctx context.Context) error {
	if servers := j.group.View.Configuration().Servers; len(servers) == 1 && servers[0].ID == j.group.Self {
		return hint.New("this host is the last member", "to dissolve the cluster, stop vipd and empty the data directory")
	}
	isOut := func(err error) bool { return err == nil || errors.Is(err, cluster.ErrRemoved) }
	return j.peers.RetryWithoutLeader(ctx, func() error {
		credentials := j.identity.Get().Credentials
		err := member.LeaveCall.CallLeader(ctx, j.peers, string(j.group.Self))
		for _, address := range j.otherHosts() {
			if isOut(err) {
				break
			}
			err = member.LeaveCall.Call(ctx, j.peers, address, string(j.group.Self))
		}
		if isOut(err) {
			return nil
		}
		// With new credentials, the RPC has only raced with a CA rotation.
		if errors.Is(err, trust.ErrNotOfCluster) && j.identity.Get().Credentials != credentials {
			return cluster.ErrNoLeader // try again
		}
		return err
	})
}

// isLockedOut reports whether all other members answer with the certificate of another CA. That happens to a host that
// was removed before a CA rotation, and no member can then tell the host of its removal. A silent member proves nothing.
func (j *Joiner) isLockedOut(ctx context.Context) bool {
	others := j.otherHosts()
	if len(others) == 0 || j.hasLeader() {
		return false
	}
	credentials := j.identity.Get().Credentials
	for _, address := range others {
		if _, err := rpc.ClusterCall.Call(ctx, j.peers, address, rpc.None{}); !errors.Is(err, trust.ErrNotOfCluster) {
			return false
		}
	}
	// The calls may have raced with a CA rotation. A member would have heard from the leader meanwhile, or would have
	// new credentials.
	return !j.hasLeader() && j.identity.Get().Credentials == credentials
}

// hasLeader reports whether this host leads, or has heard from a leader within detect.
func (j *Joiner) hasLeader() bool {
	heard, _ := j.group.Protocol.LastHeard()
	return j.group.Raft.State() == raft.Leader || j.group.Now().Sub(heard) <= j.group.Detect()
}

// otherHosts returns the addresses of the other members that answer RPCs. A witness in a store answers none.
func (j *Joiner) otherHosts() (addresses []string) {
	for _, s := range j.group.View.Configuration().Servers {
		if s.ID != j.group.Self && !lease.IsStored(s.ID) {
			addresses = append(addresses, string(s.Address))
		}
	}
	return addresses
}
