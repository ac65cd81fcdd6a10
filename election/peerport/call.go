package peerport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/hint"
)

// This file is the client's side of a connection to another host. It takes three steps: the TCP connection, a TLS
// handshake that authenticates both hosts and names the protocol and the group, and the server's [welcome] message,
// which says whether it accepts the client.
//
// A connection for Raft, which includes batched heartbeats, gets two more checks before it carries a request. The
// server must be the member that this host has at that address, or its responses would count for another. And the
// greeting in its welcome must not show that the two logs may conflict, as after a restore from a backup.

// Dialer connects to a member's address ("10.11.12.4:7600"). It blocks until
// the connection is established or ctx is done.
type Dialer func(ctx context.Context, address string) (net.Conn, error)

// Connect dials address, authenticates the server and waits for its welcome
// message. It returns when ctx is done at the latest.
func (l *Lane) Connect(ctx context.Context, address, protocol string, keys trust.Keys) (net.Conn, error) {
	conn, err := l.dial(ctx, l.cfg.Dial, address)
	if err != nil {
		return nil, err
	}
	// The one connection for heartbeats must not wait behind the handshakes of other calls.
	if protocol != trust.Beats {
		end, err := l.calls.acquire(ctx, address)
		if err != nil {
			_ = conn.Close()
			return nil, err
		}
		defer end()
	}
	return l.secure(ctx, conn, address, protocol, keys)
}

// dial establishes a TCP connection, and registers it so that closing the port ends it.
func (l *Lane) dial(ctx context.Context, connect Dialer, address string) (*trackedConn, error) {
	if l.mute.active() {
		return nil, errMute
	}
	plain, err := connect(ctx, address)
	if err != nil {
		return nil, err
	}
	return l.track(asRawConn(plain), func() {}), nil
}

// secure is handshake, and closes conn if that fails.
func (l *Lane) secure(ctx context.Context, conn *trackedConn, address, protocol string, keys trust.Keys) (net.Conn, error) {
	secure, err := l.handshake(ctx, conn, address, protocol, keys)
	if err != nil {
		_ = conn.Close()
	}
	return secure, err
}

// handshake authenticates the server on conn, reads its welcome message, and returns the secured connection.
func (l *Lane) handshake(ctx context.Context, conn *trackedConn, address, protocol string, keys trust.Keys) (net.Conn, error) {
	// A deadline in the past interrupts a read, which knows no context.
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	secure, peer, err := l.cfg.Wire.Client(ctx, conn, trust.InGroup(protocol, l.group), keys)
	if err != nil {
		return nil, l.untrusted(address, err)
	}
	var w welcome
	if err := readFrame(secure, &w); err != nil {
		return nil, l.untrusted(address, trust.Explain(protocol, err))
	}
	if w.Removed {
		l.cfg.Removed()
	}
	// This precedes the refusal: a restored server may refuse a member that it does not know yet, and only the greeting
	// reveals the restore.
	if trust.IsRaft(protocol) && l.cfg.Greeted != nil && !w.Removed {
		if err := l.cfg.Greeted(peer, w.Greeting); err != nil {
			return nil, fmt.Errorf("%s: %w", address, err)
		}
	}
	if w.Refused != "" {
		return nil, l.refusal(address, w.refusal(address))
	}
	if w.Away {
		return nil, errGroupNotRunning
	}
	if trust.IsRaft(protocol) {
		if err := l.expects(peer, address); err != nil {
			return nil, fmt.Errorf("%s: %w", address, err)
		}
		peer.Joins = false // the peer is a member now and will soon replace its join certificate
	}
	// If ctx has ended, the deadline may be set at any moment, so the connection is useless.
	if !stop() || !l.identify(conn, peer, l) {
		return nil, net.ErrClosed
	}
	_ = conn.SetDeadline(time.Time{})
	l.returns.watch(address, w.Process, conn)
	l.sightings.recordOutgoing(address, nil)
	tcp, _ := conn.Conn.(*rawConn)
	return &authenticatedConn{Conn: secure, peer: peer, tcp: tcp, protocol: w.Protocol}, nil
}

// ConnectBeats opens a connection for batched heartbeats.
func (l *Lane) ConnectBeats(ctx context.Context, address string) (net.Conn, error) {
	return l.Connect(ctx, address, trust.Beats, l.cfg.Keys())
}

// untrusted records an authentication failure, and returns it as a [RefusedError]. It returns any other error
// unchanged.
func (p *Port) untrusted(address string, err error) error {
	reason, ok := errors.AsType[*trust.Error](err)
	if !ok {
		return err
	}
	p.sightings.recordOutgoing(address, reason)
	return p.refusal(address, Refuse(reason, fmt.Sprintf("%s: %v", address, reason), reason.Hint()))
}

// refusal records that another host refused this host, and returns err.
func (p *Port) refusal(address string, err *RefusedError) error {
	if p.refusedBy.shouldLog(address, err, time.Now()) != "" {
		p.cfg.Log.Warn("refused by another host", zap.String("reason", err.Error()), zap.String("hint", hint.Of(err)))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refused = err
	p.refusedAt = time.Now()
	return err
}

// LastRefusal returns the reason and hint if a member rejected this host in the
// last 10 s, and "" otherwise.
func (p *Port) LastRefusal() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	// ErrLostData is not a rejection: a host without data rejects nobody.
	if p.refused == nil || time.Since(p.refusedAt) > 2*HandshakeTimeout || errors.Is(p.refused, trust.ErrLostData) {
		return ""
	}
	return hint.Text(p.refused)
}
