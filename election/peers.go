package election

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/link"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/event"
	"github.com/vipd/vipd/trust"
)

// peers calls the other members, and knows whether they have removed this host. Its methods run on
// every host.
type peers struct {
	*raftGroup
	port     *link.Lane
	cluster  *peers // on a node of a group: those of the node of the cluster; else nil
	identity *ownIdentity
	secret   func() *trust.Credentials // made from the secret of the cluster; nil without a secret
	removed  atomic.Int64              // the [lease.Instant] of the last call of noteRemoved; 0 if none
	leaves   atomic.Bool               // this host is leaving the cluster, see [joiner.Leave]
}

// host returns the peers of the node of the cluster, which serves the calls that concern no single group.
func (p *peers) host() *peers { return cmp.Or(p.cluster, p) }

// in returns the peers that make the calls of a scope.
func (p *peers) in(s scope) *peers {
	if s == perHost {
		return p.host()
	}
	return p
}

// keys returns what this host shows to other hosts, and what this host trusts.
func (p *peers) keys() trust.Keys {
	return trust.Keys{Member: p.identity.get().Credentials, Secret: p.secret()}
}

func (p *peers) as(protocol string, keys trust.Keys) client {
	return client{p.raftGroup, p.port, protocol, keys}
}

func (p *peers) asMember() client { return p.as(trust.Members, p.keys()) }

// callLeader calls the leader that this host knows.
func (p *peers) callLeader(ctx context.Context, r route, in, out any) error {
	if err := p.belongs(); err != nil {
		return err
	}
	address := p.view.Leader()
	if address == "" {
		return cluster.ErrNoLeader
	}
	err := p.asMember().callLeader(ctx, address, r, in, out)
	if _, silent := errors.AsType[*unreachable](err); silent {
		return cluster.ErrNoLeader // that host was the leader, and is not any more
	}
	return err
}

// belongs says why this host has no other members to call; nil if it is in a cluster.
func (p *peers) belongs() error {
	switch {
	case p.identity.get().Cluster == "":
		return cluster.ErrNotMember
	case p.isRemoved():
		return cluster.ErrWasRemoved
	}
	return nil
}

// duringElections repeats f while f fails for want of a leader, for commitTimeout at most. A change
// of membership is no less wanted because the leader was lost meanwhile. f must do no harm if the
// change was already made.
func (p *peers) duringElections(ctx context.Context, f func() error) error {
	trying, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	for {
		err := f()
		_, away := errors.AsType[*leaderAway](err)
		if !away && !errors.Is(err, cluster.ErrNoLeader) || !pause(trying, p.detect/5) {
			return err
		}
	}
}

// toldRemoved handles the message of another member that id was removed from the cluster.
func (p *peers) toldRemoved(id raft.ServerID) error {
	if id != p.self {
		return errors.New("that member does not live here")
	}
	p.noteRemoved()
	return nil
}

// noteRemoved notes that another member takes this host for a removed member. This host then has no
// part in anything, since no member talks to this host. If the other member was wrong, the next
// call of a leader shows that. So nothing is erased except on order, see [Node.Leave].
func (p *peers) noteRemoved() {
	if !p.isRemoved() && !p.isLeaving() {
		event.SelfRemoved.Warn(p.log, zap.String("hint", hint.Of(cluster.ErrWasRemoved)))
	}
	p.removed.Store(int64(p.now()))
}

// isLeaving reports whether this host is leaving the cluster by its own will.
func (p *peers) isLeaving() bool { return p.host().leaves.Load() }

// isRemoved reports whether this host was told of its removal, and has heard no leader since.
func (p *peers) isRemoved() bool {
	if p.cluster != nil {
		return p.cluster.isRemoved()
	}
	heard, _ := p.protocol.LastHeard()
	told := lease.Instant(p.removed.Load())
	return told != 0 && told >= heard
}
