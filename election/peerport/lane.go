package peerport

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/trust"
)

// This file divides a host's one peer port among its groups. Each group has its own Raft log, but Raft's requests do
// not name it. So each connection belongs to one group from its handshake on, and reaches only that group's lane. A
// vote or an acknowledgement can therefore never count in another group.

// Expects returns an error if the peer on an outgoing Raft connection is not
// the member registered at address. It must not block.
type Expects func(p trust.Peer, address string) error

// Lane is one group's view of a port, with only that group's connections. The
// default group is "". Each connection carries its group's name, see
// [trust.InGroup].
type Lane struct {
	*Port
	group   string    // the group's ID, as in the handshakes of its connections
	expects Expects   // checks the server of each outgoing Raft connection
	raft    *queue    // the incoming connections for Raft
	members *queue    // the incoming connections for other calls
	mute    muteTimer // set while a drill simulates a crash of this host in the group
}

// Lane opens a group's lane. The caller must close it before opening another
// for the same group.
func (p *Port) Lane(group string, expects Expects) *Lane {
	address := p.cfg.Listener.Addr()
	l := &Lane{Port: p, group: group, expects: expects, raft: newQueue(address), members: newQueue(address)}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lanes[group] = l
	return l
}

// Members returns the listener for member RPCs. In the default group it also
// accepts hosts with a join certificate.
func (l *Lane) Members() net.Listener { return l.members }

// Inside opens an in-process connection to [Lane.Members], bypassing the
// network and the handshake. A new leader calls itself just when time and CPU
// are scarce. id is this host's ID.
func (l *Lane) Inside(id string) (net.Conn, error) {
	if l.mute.active() {
		return nil, errMute
	}
	here, there := net.Pipe()
	go l.members.put(&authenticatedConn{Conn: there, peer: trust.Peer{ID: id, Protocol: trust.Members, Group: l.group}})
	return here, nil
}

// Raft returns the stream layer for the group's Raft connections.
func (l *Lane) Raft() raft.StreamLayer { return raftLayer{l.raft, l} }

// Close closes the group's incoming and outgoing connections, which Raft leaves
// open.
func (l *Lane) Close() {
	l.mu.Lock()
	if l.lanes[l.group] == l {
		delete(l.lanes, l.group)
	}
	l.mu.Unlock()
	_ = l.raft.Close()
	_ = l.members.Close()
	l.Drop(func(p trust.Peer) bool { return p.Group != l.group })
}

// errGroupNotRunning means that the peer is not running the group, or not yet.
var errGroupNotRunning = errors.New("that host does not run the group now")

// raftLayer adapts a lane to [raft.StreamLayer].
type raftLayer struct {
	*queue
	lane *Lane
}

// Dial opens a Raft connection, and is cancelled when the lane closes. It gives
// up early if the SYN is lost, because TCP only retransmits it after a second.
func (r raftLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	go func() {
		select {
		case <-r.done:
			cancel()
		case <-ctx.Done():
		}
	}()
	// Only a few handshakes with one member run at a time, and each waits for its turn. The turn includes the SYN.
	// Otherwise each group would dial a dead member, and a live one would get more idle connections than it admits. A
	// turn that came later would leave no time for the handshake.
	queued, leave := context.WithTimeout(ctx, timeout/2)
	defer leave()
	end, err := r.lane.rafts.acquire(queued, string(address))
	if err != nil {
		return nil, err
	}
	defer end()
	connect := func(ctx context.Context, address string) (net.Conn, error) {
		ctx, stop := context.WithTimeout(ctx, timeout/4)
		defer stop()
		return r.lane.redial(ctx, address, timeout)
	}
	conn, err := r.lane.dial(ctx, connect, string(address))
	if err != nil {
		return nil, err
	}
	return r.lane.secure(ctx, conn, string(address), trust.Raft, r.lane.cfg.Keys())
}
