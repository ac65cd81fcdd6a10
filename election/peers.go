package election

import (
	"context"
	"errors"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/link"
	"github.com/vipd/vipd/trust"
)

// peers calls the other members on behalf of one group. Its methods run on every host.
type peers struct {
	*raftGroup
	port *link.Lane
}

// in returns the peers that make the calls of a scope.
func (p *peers) in(s scope) *peers {
	if s == perHost {
		return p.host.peers
	}
	return p
}

// keys returns what this host shows to other hosts, and what this host trusts.
func (p *peers) keys() trust.Keys {
	return trust.Keys{Member: p.host.identity.get().Credentials, Secret: p.host.bootstrap.secretKeys()}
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
	case p.host.identity.get().Cluster == "":
		return cluster.ErrNotMember
	case p.host.isRemoved():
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
		if !away && !errors.Is(err, cluster.ErrNoLeader) || !pause(trying, p.detect()/5) {
			return err
		}
	}
}
