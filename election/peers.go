package election

import (
	"context"
	"errors"
	"net"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/link"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/trust"
)

// peers calls the other members on behalf of one group. Its methods run on every host.
type peers struct {
	group  *raftGroup
	port   *link.Lane
	ofHost *peers // those of the default group
	secret func() *trust.Credentials
}

// newPeers returns the peers of the default group. The caller sets the port and the secret before the first call.
func newPeers(g *raftGroup) *peers {
	p := &peers{group: g}
	p.ofHost = p
	return p
}

// forGroup returns the peers of a named group that uses port. p must be those of the default group.
func (p *peers) forGroup(g *raftGroup, port *link.Lane) *peers {
	return &peers{group: g, port: port, ofHost: p, secret: p.secret}
}

// in returns the peers to use for RPCs of scope s.
func (p *peers) in(s scope) *peers {
	if s == perHost {
		return p.ofHost
	}
	return p
}

// keys returns this host's handshake credentials.
func (p *peers) keys() trust.Keys {
	return trust.Keys{Member: p.group.local.identity.get().Credentials, Secret: p.secret()}
}

func (p *peers) as(protocol string, keys trust.Keys) client {
	return client{group: p.group, port: p.port, protocol: protocol, keys: keys}
}

func (p *peers) asMember() client { return p.as(trust.Members, p.keys()) }

// callLeader calls the leader that this host knows.
func (p *peers) callLeader(ctx context.Context, r route, in, out any) error {
	if err := p.checkMember(); err != nil {
		return err
	}
	address := p.group.view.Leader()
	if address == "" {
		return cluster.ErrNoLeader
	}
	err := p.asMember().callLeader(ctx, address, r, in, out)
	if _, silent := errors.AsType[*unreachable](err); silent {
		return cluster.ErrNoLeader // that host is no longer the leader
	}
	return err
}

// checkMember returns an error if this host is not in a cluster.
func (p *peers) checkMember() error {
	switch {
	case p.group.local.identity.get().Cluster == "":
		return cluster.ErrNotMember
	case p.group.local.isRemoved():
		return cluster.ErrWasRemoved
	}
	return nil
}

// retryWithoutLeader retries f while it fails for lack of a leader, for at most
// commitTimeout, so that a membership change survives a leader failure. f must
// be idempotent.
func (p *peers) retryWithoutLeader(ctx context.Context, f func() error) error {
	trying, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	for {
		err := f()
		_, leaderDown := errors.AsType[*leaderUnreachableError](err)
		if !leaderDown && !errors.Is(err, cluster.ErrNoLeader) || !wait.Sleep(trying, p.group.detect()/5) {
			return err
		}
	}
}

// connectBeats opens a connection for batched heartbeats to the member at
// address.
func (p *peers) connectBeats(ctx context.Context, address string) (net.Conn, raft.ServerID, error) {
	conn, err := p.port.ConnectBeats(ctx, address)
	if err != nil {
		return nil, "", err
	}
	return conn, raft.ServerID(link.PeerOf(conn).ID), nil
}
