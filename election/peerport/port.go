package peerport

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/trust"
)

// This file is the server's side of the peer port, and the register of all connections. An incoming connection passes
// these steps:
//
//  1. Admission limits the rate of handshakes by the source address.
//  2. The TLS handshake authenticates the client, and names the protocol and the group that it wants.
//  3. [Config.Admits] authorizes the client, and the [welcome] message tells it the result.
//  4. The connection goes to the listener for its protocol. Each running group has a [Lane] with its own listeners.
//
// Raft's requests name their sender, but prove nothing. So each connection keeps the member ID from its certificate,
// and the layers above go by that. The register lets the port close connections that are no longer trusted, which a
// check at the handshake alone would leave open.

// HandshakeTimeout is how long two hosts may take to authenticate each other.
const HandshakeTimeout = 5 * time.Second

// Config configures a [Port]. Of its functions, only Dial may block.
type Config struct {
	Listener net.Listener // closed by the port
	Dial     Dialer
	Wire     trust.Wire             // performs the handshakes: TLS, or a stand-in in tests
	Keys     func() trust.Keys      // this host's certificate, and the roots that it trusts
	Admits   func(trust.Peer) error // authorizes a client, or returns why not
	Removed  func()                 // called when another host says that this host was removed
	IsMember func(netip.Addr) bool  // reports whether a member has this address
	Log      *zap.Logger            // must not block

	// Greet returns up to 2 KiB for the welcome message to a client. There, Greeted gets them, and may
	// veto a Raft connection. Both may be nil.
	Greet   func(client trust.Peer) string
	Greeted func(server trust.Peer, greeting string) error
}

// Port is a host's peer port. It demultiplexes protocols and groups, and lets
// only members reach Raft (rule "identity").
type Port struct {
	cfg       Config
	admission *admission // limits the incoming handshakes

	refusing  refusals     // rejections of clients by this host
	refusedBy refusals     // rejections of this host by others
	sightings foreignHosts // handshakes that suggest that a member has lost its data
	process   string       // random; tells clients that this daemon has restarted
	returns   returns      // closes the connections to a peer that has restarted

	beats           *queue         // the incoming connections for batched heartbeats, of all groups
	unauthenticated *queue         // those of hosts without a certificate
	serving         sync.WaitGroup // the accept loop and the incoming handshakes

	mu           sync.Mutex              // guards the next four fields
	lanes        map[string]*Lane        // the running groups, by ID
	open         map[net.Conn]trust.Peer // nil after Close; the Peer is zero until the handshake completes
	refused      *RefusedError           // the last rejection of this host by a member
	refusedAt    time.Time
	redialers    sync.Map // address → *redialer
	rafts, calls turns    // limit the outgoing handshakes: for Raft, and for other calls
}

// New returns a port that accepts no connections until [Port.Open]. The caller
// must close it.
func New(c Config) *Port {
	return &Port{
		cfg: c, admission: newAdmission(c.IsMember), open: make(map[net.Conn]trust.Peer), lanes: make(map[string]*Lane),
		process: rand.Text(), returns: returns{processes: make(map[string]process)},
		unauthenticated: newQueue(c.Listener.Addr()), beats: newQueue(c.Listener.Addr()),
	}
}

// Open starts accepting connections.
func (p *Port) Open() { p.serving.Go(p.accept) }

// Unauthenticated returns the listener for hosts without a cluster certificate.
func (p *Port) Unauthenticated() net.Listener { return p.unauthenticated }

// Beats returns the listener for batched heartbeats.
func (p *Port) Beats() net.Listener { return p.beats }

// accept runs the accept loop. Each handshake gets its own goroutine, because
// it may be slow.
func (p *Port) accept() {
	for failing := false; ; {
		conn, err := p.cfg.Listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			if !failing {
				p.cfg.Log.Warn("cannot accept connections", zap.Error(err))
			}
			failing = true
			time.Sleep(50 * time.Millisecond) // out of file descriptors: back off
			continue
		}
		failing = false
		admitted, ok := p.admission.enter(asRawConn(conn))
		if !ok {
			_ = conn.Close()
			continue
		}
		caller := newUnauthenticated(admitted)
		p.serving.Go(func() { p.serveConn(caller, p.track(caller, admitted.Exempt)) })
	}
}

// serveConn authenticates and authorizes a client, sends the welcome message, and
// dispatches the connection by protocol.
func (p *Port) serveConn(caller *unauthenticated, conn *trackedConn) {
	ctx, cancel := context.WithTimeout(context.Background(), HandshakeTimeout)
	defer cancel()
	_ = conn.SetDeadline(time.Now().Add(HandshakeTimeout))
	secure, peer, err := p.cfg.Wire.Server(ctx, conn, p.cfg.Keys())
	if err != nil {
		p.sightings.recordIncoming(HostOf(conn.RemoteAddr()), err)
		p.logRefusal(conn.RemoteAddr(), err)
		_ = conn.Close()
		return
	}
	lane := p.laneOf(peer)
	w := welcome{Protocol: protocolNumber, Away: lane == nil, Beats: true, Process: p.process}
	// A client that is refused gets the greeting too, since this host may be the one that is out of date.
	if p.cfg.Greet != nil {
		w.Greeting = p.cfg.Greet(peer)
	}
	if err = p.cfg.Admits(peer); err != nil {
		p.logRefusal(conn.RemoteAddr(), err)
		w.Refused = err.Error()
		w.Removed = errors.Is(err, cluster.ErrRemoved)
	}
	if err := writeFrame(secure, w); err != nil || w.Refused != "" || !p.identify(conn, peer, lane) {
		_ = secure.Close()
		return
	}
	_ = conn.SetDeadline(time.Time{})
	// The client has a certificate, so the limits for unauthenticated clients end, and its handshake slot is freed.
	if trust.IsRaft(peer.Protocol) || peer.Protocol == trust.Members {
		caller.liftLimits()
		p.admission.forgive(conn.RemoteAddr())
		conn.release()
	}
	known := &authenticatedConn{Conn: secure, peer: peer}
	switch peer.Protocol {
	case trust.Raft:
		lane.raft.put(known)
	case trust.Beats:
		p.beats.put(known)
	case trust.Members:
		lane.members.put(known)
	default:
		p.unauthenticated.put(known)
	}
}

// laneOf returns the lane of the peer's group, or nil if this host is not
// running it.
func (p *Port) laneOf(peer trust.Peer) *Lane {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lanes[peer.Group]
}

// authenticatedConn is a connection with an authenticated peer.
type authenticatedConn struct {
	net.Conn
	peer trust.Peer
	tcp  *rawConn // the socket of an outgoing connection; nil for an incoming one, and without TCP

	protocol int // from the welcome message of an outgoing connection
}

// Delivered reports whether the peer's kernel is known to have all that was written.
func (c *authenticatedConn) Delivered() bool { return c.tcp != nil && c.tcp.delivered() }

// CallerID returns the peer's member ID, which each of its requests must name
// as the sender.
func (c *authenticatedConn) CallerID() string { return c.peer.ID }

// PeerOf returns the authenticated peer of a connection that came from a Port.
func PeerOf(conn net.Conn) trust.Peer {
	if known, ok := conn.(*authenticatedConn); ok {
		return known.peer
	}
	return trust.Peer{}
}

// ProtocolOf returns the protocol number of the server that a Port has connected to, or 0 if it has sent none.
func ProtocolOf(conn net.Conn) int {
	if known, ok := conn.(*authenticatedConn); ok {
		return known.protocol
	}
	return 0
}

// logRefusal logs why this host rejected a client.
func (p *Port) logRefusal(peer net.Addr, err error) {
	if errors.Is(err, trust.ErrGone) {
		return
	}
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) {
		err = errHandshakeTimeout
	}
	host := HostOf(peer)
	if reason := p.News(host, err); reason != "" {
		p.cfg.Log.Warn("connection refused", zap.String("peer", host), zap.String("error", reason))
	}
}

// News deduplicates and rate-limits logs about rejected clients. It returns the
// text to log, or "" to log nothing.
func (p *Port) News(host string, err error) string {
	return p.refusing.shouldLog(host, err, time.Now())
}

var errHandshakeTimeout = errors.New("the caller did not complete the handshake in time")

// HostOf returns address without the port.
func HostOf(address net.Addr) string {
	host, _, err := net.SplitHostPort(address.String())
	if err != nil {
		return address.String()
	}
	return host
}

// Close stops listening and closes all incoming and outgoing connections, which
// Raft leaves open. It waits for pending handshakes to end.
func (p *Port) Close() {
	_ = p.cfg.Listener.Close()
	_ = p.unauthenticated.Close()
	_ = p.beats.Close()
	p.mu.Lock()
	open := p.open
	lanes := p.lanes
	p.open = nil
	p.lanes = make(map[string]*Lane)
	p.mu.Unlock()
	for _, l := range lanes {
		_ = l.raft.Close()
		_ = l.members.Close()
	}
	for conn := range open {
		_ = conn.Close()
	}
	p.serving.Wait()
}

// Drop closes the connections to peers for which trusted returns false. It spares those whose peer has no ID, or is not
// known yet. trusted may wait for other locks, so it is called without the port's.
func (p *Port) Drop(trusted func(trust.Peer) bool) {
	p.mu.Lock()
	open := maps.Clone(p.open)
	p.mu.Unlock()
	for conn, peer := range open {
		if peer.ID == "" || trusted(peer) {
			continue
		}
		p.mu.Lock()
		delete(p.open, conn)
		p.mu.Unlock()
		_ = conn.Close()
	}
}

// DropAll closes all connections, even in the middle of their handshake. Each peer must then connect again, and pass
// the checks of the greeting with this host's present state.
func (p *Port) DropAll() {
	p.mu.Lock()
	dropped := slices.Collect(maps.Keys(p.open))
	clear(p.open)
	p.mu.Unlock()
	for _, conn := range dropped {
		_ = conn.Close()
	}
}

// track registers conn until it is closed, which also calls leave. If the port is closed already, it closes conn.
func (p *Port) track(conn net.Conn, leave func()) *trackedConn {
	p.mu.Lock()
	isOpen := p.open != nil
	if isOpen {
		p.open[conn] = trust.Peer{}
	}
	p.mu.Unlock()
	if !isOpen {
		_ = conn.Close()
	}
	return &trackedConn{Conn: conn, port: p, release: leave}
}

// identify records a connection's peer. It returns false if the connection or its lane has been closed. That can happen
// during the handshake, whose checks are then out of date.
func (p *Port) identify(conn *trackedConn, peer trust.Peer, lane *Lane) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, ok := p.open[conn.Conn]
	if ok = ok && lane != nil && p.lanes[lane.group] == lane; ok {
		conn.lane = lane
		p.open[conn.Conn] = peer
	}
	return ok
}

// trackedConn is a connection in the port's register. It lies below TLS.
type trackedConn struct {
	net.Conn
	port    *Port
	lane    *Lane       // nil until the peer is authenticated
	release func()      // releases the connection's admission slot, or ends [returns.watch]
	broken  atomic.Bool // data was discarded while the lane was muted, so the stream has a gap
}

// Close closes and unregisters the connection.
func (c *trackedConn) Close() error {
	c.port.mu.Lock()
	delete(c.port.open, c.Conn)
	c.port.mu.Unlock()
	c.release()
	return c.Conn.Close()
}
