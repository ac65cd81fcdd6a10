package raftio

import (
	"bufio"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"
)

// This file carries Raft's requests between members. It is wire-compatible with raft.NetworkTransport, but that keeps
// 256 KiB per connection. A member of twenty groups has over a hundred connections, and most requests are under 200 bytes.

// This file has the state that sending (call.go, pool.go) and receiving (serve.go) share. The transport only moves
// requests and responses. The stream layer below it authenticates the peers, and the guard of package lease above it
// decides what may pass.

// Transport is a [raft.Transport]. The caller runs [Transport.Serve].
type Transport struct {
	// Crowd lengthens the wait for a response on a host with many groups. It may be nil, and is set before the first
	// RPC.
	Crowd *Crowd
	// Admit may refuse an incoming RPC other than a snapshot, and may block it without holding up others. It may be nil,
	// and is set before the first RPC.
	Admit func(raft.RPC) error

	layer raft.StreamLayer // makes and accepts the connections
	limit atomic.Int64     // the time.Duration that an RPC may take, and a wait for a connection too
	log   *zap.Logger
	calls chan raft.RPC // the incoming RPCs; unbuffered
	ended chan struct{} // closed by Close
	end   func()        // closes ended, once

	reading, writing codec.MsgpackHandle // must not be changed after New

	own  []byte                             // this member's encoded address
	last atomic.Pointer[raft.ServerAddress] // the last result of DecodePeer

	mu    sync.Mutex
	pools map[raft.ServerAddress]*pool // the outgoing connections; guarded by mu
}

// NewTransport returns a transport on top of layer. timeout limits each RPC. log must
// not block.
func NewTransport(layer raft.StreamLayer, timeout time.Duration, log *zap.Logger) *Transport {
	t := &Transport{
		layer: layer, log: log, calls: make(chan raft.RPC), ended: make(chan struct{}),
		pools: make(map[raft.ServerAddress]*pool),
	}
	t.own = []byte(t.LocalAddr())
	t.end = sync.OnceFunc(func() { close(t.ended) })
	t.writing.TimeNotBuiltin = true // encode times as raft.NetworkTransport does
	t.SetTimeout(timeout)
	return t
}

// SetTimeout replaces the limit of each RPC.
func (t *Transport) SetTimeout(timeout time.Duration) { t.limit.Store(int64(timeout)) }

func (t *Transport) timeout() time.Duration { return time.Duration(t.limit.Load()) }

// Close ends [Transport.Serve]. The connections stay open until the layer closes them.
func (t *Transport) Close() error {
	t.end()
	return t.layer.Close()
}

// LocalAddr returns the address of this member.
func (t *Transport) LocalAddr() raft.ServerAddress {
	return raft.ServerAddress(t.layer.Addr().String())
}

// EncodePeer serializes an address. The caller must not modify the result. Raft
// encodes the local address for each response, so that case does not allocate.
func (t *Transport) EncodePeer(_ raft.ServerID, address raft.ServerAddress) []byte {
	if string(t.own) == string(address) {
		return t.own
	}
	return []byte(address)
}

// DecodePeer is the inverse of EncodePeer. Raft decodes the leader's address
// for each heartbeat, so the last result is cached to avoid an allocation.
func (t *Transport) DecodePeer(b []byte) raft.ServerAddress {
	if last := t.last.Load(); last != nil && string(*last) == string(b) {
		return *last
	}
	address := raft.ServerAddress(b)
	t.last.Store(&address)
	return address
}

// SetHeartbeatHandler does nothing: heartbeats take the same path as other
// RPCs.
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {}

// rpcConn is a connection on which requests and responses alternate. One goroutine uses it at a time.
type rpcConn struct {
	net.Conn
	in      *bufio.Reader
	out     *bufio.Writer
	decoder *codec.Decoder // reads from in
	encoder *codec.Encoder // writes to out
}

func (t *Transport) newRPCConn(conn net.Conn) *rpcConn {
	in := bufio.NewReader(conn)
	out := bufio.NewWriter(conn)
	return &rpcConn{conn, in, out, codec.NewDecoder(in, &t.reading), codec.NewEncoder(out, &t.writing)}
}
