package raftio

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
)

// This file receives Raft's requests. Each connection has a goroutine that reads one request, waits for its response,
// and writes that before it reads the next. The sender relies on this order, since responses carry no ID.
//
// The stream layer has authenticated the sender and limited the size of the request. The consumer applies the lease
// rules.

// Consumer returns the channel of incoming RPCs.
func (t *Transport) Consumer() <-chan raft.RPC { return t.calls }

// Serve accepts incoming RPCs. It returns after [Transport.Close], once all
// incoming connections are closed.
func (t *Transport) Serve() {
	var serving sync.WaitGroup
	defer serving.Wait()
	for {
		conn, err := t.layer.Accept()
		if err != nil {
			return
		}
		serving.Go(func() { t.serveConn(conn) })
	}
}

// serveConn serves the RPCs on one connection until it ends.
func (t *Transport) serveConn(conn net.Conn) {
	defer conn.Close()
	l := t.newRPCConn(conn)
	for {
		if err := t.serveRPC(l); err != nil {
			if !errors.Is(err, io.EOF) {
				t.log.Debug("a connection of raft has ended", zap.String("peer", conn.RemoteAddr().String()), zap.Error(err))
			}
			return
		}
	}
}

// serveRPC serves one RPC.
func (t *Transport) serveRPC(l *rpcConn) error {
	call, err := l.next()
	if err != nil {
		return err
	}
	if t.Admit != nil && call.Reader == nil {
		if err := t.Admit(call); err != nil {
			return l.reply(raft.RPCResponse{Error: err})
		}
	}
	// The buffer lets the consumer respond without blocking, even after this goroutine has given up.
	answer := make(chan raft.RPCResponse, 1)
	call.RespChan = answer
	select {
	case t.calls <- call:
	case <-t.ended:
		return raft.ErrTransportShutdown
	}
	select {
	case a := <-answer:
		return l.reply(a)
	case <-t.ended:
		return raft.ErrTransportShutdown
	}
}

// next reads a request.
func (l *rpcConn) next() (raft.RPC, error) {
	kind, err := l.in.ReadByte()
	if err != nil {
		return raft.RPC{}, err
	}
	command, err := newCommand(kind)
	if err != nil {
		return raft.RPC{}, err
	}
	if err := l.decoder.Decode(command); err != nil {
		return raft.RPC{}, err
	}
	call := raft.RPC{Command: command}
	// The snapshot follows the request on the connection, and the consumer reads it from there.
	if c, ok := command.(*raft.InstallSnapshotRequest); ok {
		call.Reader = io.LimitReader(l.in, c.Size)
	}
	return call, nil
}

// newCommand returns an empty request of the type that the first byte of a request names.
func newCommand(kind byte) (any, error) {
	switch kind {
	case appendEntries:
		return new(raft.AppendEntriesRequest), nil
	case requestVote:
		return new(raft.RequestVoteRequest), nil
	case installSnapshot:
		return new(raft.InstallSnapshotRequest), nil
	case timeoutNow:
		return new(raft.TimeoutNowRequest), nil
	case requestPreVote:
		return new(raft.RequestPreVoteRequest), nil
	}
	return nil, fmt.Errorf("a call of the unknown kind %d", kind)
}

// reply sends an error string, empty on success, followed by Raft's response.
func (l *rpcConn) reply(a raft.RPCResponse) error {
	text := ""
	if a.Error != nil {
		text = a.Error.Error()
	}
	if err := l.encoder.Encode(text); err != nil {
		return err
	}
	if err := l.encoder.Encode(a.Response); err != nil {
		return err
	}
	return l.out.Flush()
}
