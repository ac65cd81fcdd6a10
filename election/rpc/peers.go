package rpc

import (
	"context"
	"errors"
	"net"
	"slices"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/wait"
)

// Peers calls the other members on behalf of one group. Its methods run on every host.
type Peers struct {
	group  *group.Group
	Port   *peerport.Lane
	ofHost *Peers // those of the default group
	Secret func() *trust.Credentials
	idle   idleConns
}

// NewPeers returns the peers of the default group. The caller sets the port and the secret before the first call.
func NewPeers(g *group.Group) *Peers {
	p := &Peers{group: g}
	p.ofHost = p
	return p
}

// ForGroup returns the peers of a named group that uses port. p must be those of the default group.
func (p *Peers) ForGroup(g *group.Group, port *peerport.Lane) *Peers {
	return &Peers{group: g, Port: port, ofHost: p, Secret: p.Secret}
}

// in returns the peers to use for RPCs of scope s.
func (p *Peers) in(s scope) *Peers {
	if s == perHost {
		return p.ofHost
	}
	return p
}

// AddressOf returns the address of the member with that name or ID, or "" if there is none.
func (p *Peers) AddressOf(who string) string {
	server, _, _ := p.group.Find(who)
	return string(server.Address)
}

// Keys returns this host's handshake credentials.
func (p *Peers) Keys() trust.Keys {
	return trust.Keys{Member: p.group.Host.Identity.Get().Credentials, Secret: p.Secret()}
}

// As returns a client that speaks a protocol of package trust with other keys than a member's.
func (p *Peers) As(protocol string, keys trust.Keys) Client {
	return Client{group: p.group, port: p.Port, protocol: protocol, keys: keys, idle: &p.idle}
}

// AsMember returns a client with this host's own credentials.
func (p *Peers) AsMember() Client { return p.As(trust.Members, p.Keys()) }

// callLeader calls the leader that this host knows.
func (p *Peers) callLeader(ctx context.Context, r Route, in, out any) error {
	if err := p.CheckMember(); err != nil {
		return err
	}
	address := p.group.LeaderAddress()
	if address == "" {
		return cluster.ErrNoLeader
	}
	err := p.AsMember().CallLeader(ctx, address, r, in, out)
	if _, silent := errors.AsType[*UnreachableError](err); silent {
		return cluster.ErrNoLeader // that host is no longer the leader
	}
	return err
}

// CheckMember returns an error if this host is not in a cluster.
func (p *Peers) CheckMember() error {
	switch {
	case p.group.Host.Identity.Get().Cluster == "":
		return cluster.ErrNotMember
	case p.group.Host.IsRemoved():
		return cluster.ErrWasRemoved
	}
	return nil
}

// RetryWithoutLeader retries f while it fails for lack of a leader, for at most
// CommitTimeout, so that a membership change survives a leader failure. f must
// be idempotent.
func (p *Peers) RetryWithoutLeader(ctx context.Context, f func() error) error {
	trying, cancel := context.WithTimeout(ctx, group.CommitTimeout)
	defer cancel()
	for {
		err := f()
		_, leaderDown := errors.AsType[*leaderUnreachableError](err)
		if (!leaderDown && !errors.Is(err, cluster.ErrNoLeader)) || !wait.Sleep(trying, p.group.Detect()/5) {
			return err
		}
	}
}

// ConnectBeats opens a connection for batched heartbeats to the member at
// address.
func (p *Peers) ConnectBeats(ctx context.Context, address string) (net.Conn, raft.ServerID, error) {
	conn, err := p.Port.ConnectBeats(ctx, address)
	if err != nil {
		return nil, "", err
	}
	return conn, raft.ServerID(peerport.PeerOf(conn).ID), nil
}

// IsOutOfSockets reports whether a call has failed because this host can open no connection. That says
// nothing about the peer, and the connections that Raft has keep working.
func IsOutOfSockets(err error) bool {
	failed, ok := errors.AsType[*UnreachableError](err)
	if !ok {
		return false
	}
	errno, ok := errors.AsType[syscall.Errno](failed.err)
	return ok && slices.Contains([]syscall.Errno{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM}, errno)
}
