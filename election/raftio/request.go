package raftio

import (
	"errors"
	"io"
	"net"
	"os"
	"time"

	"github.com/hashicorp/raft"
)

// This file sends Raft's requests. A request is a type byte and the arguments in MessagePack, and the response is an
// error string and the result.
//
// Neither carries an ID. A response belongs to its request only because a connection has one request in flight, and is
// closed after any failure. If it were reused after a timeout, the late response would be taken for that of the next
// request, and extend a lease from too late a send time.

// RPC types, the first byte of a request, as in Raft's net_transport.go.
const (
	appendEntries byte = iota
	requestVote
	installSnapshot
	timeoutNow
	requestPreVote
)

// AppendEntriesPipeline is unsupported, so Raft sends one request at a time.
func (t *Transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// AppendEntries sends log entries or a heartbeat.
func (t *Transport) AppendEntries(_ raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	return t.call(target, appendEntries, args, resp)
}

// RequestVote asks for a vote.
func (t *Transport) RequestVote(_ raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return t.call(target, requestVote, args, resp)
}

// RequestPreVote asks whether the member would vote for this member.
func (t *Transport) RequestPreVote(_ raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return t.call(target, requestPreVote, args, resp)
}

// TimeoutNow tells a member to take over.
func (t *Transport) TimeoutNow(_ raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return t.call(target, timeoutNow, args, resp)
}

// maxCrowdFactor limits how much longer many groups wait for a member that may have lost its power.
const maxCrowdFactor = 5

// call sends a request and waits for the response. An error that the peer has returned leaves the connection in step,
// so it is reused.
func (t *Transport) call(target raft.ServerAddress, kind byte, args, answer any) error {
	l, err := t.getConn(target)
	if err != nil {
		return err
	}
	// A timeout costs the connection, and a member that is only slow then has another handshake to do.
	timeout := t.timeout() * time.Duration(min(t.Crowd.Factor(), maxCrowdFactor))
	refusal, err := l.roundTrip(kind, args, nil, answer, timeout)
	if err != nil {
		_ = l.Close()
		return networkError(err)
	}
	t.pool(target).put(l)
	return refusal
}

// networkError returns the connection's error that is inside an error of the
// codec, where [errors.Is] does not find it. Any other error is returned as is.
func networkError(err error) error {
	var wrapped interface{ Cause() error }
	if errors.As(err, &wrapped) {
		if inner, ok := errors.AsType[*net.OpError](wrapped.Cause()); ok {
			return inner
		}
		if errors.Is(wrapped.Cause(), os.ErrDeadlineExceeded) {
			return wrapped.Cause()
		}
	}
	return err
}

// snapshotWrites is the time that a member gets to store a snapshot, which takes several flushes. Unlike a request with
// entries, a repetition would send all the data again.
const snapshotWrites = 5 * time.Second

// InstallSnapshot sends a snapshot. The timeout grows with its size.
func (t *Transport) InstallSnapshot(
	_ raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	l, err := t.getConn(target)
	if err != nil {
		return err
	}
	defer l.Close() // the member may not have read all of the snapshot
	const unit = 256 << 10
	timeout := snapshotWrites + t.timeout()*time.Duration(max(1, args.Size/unit))
	refusal, err := l.roundTrip(installSnapshot, args, data, resp, timeout)
	return errors.Join(err, refusal)
}

// roundTrip sends a request, followed by data unless that is nil, and reads the response into answer. refusal is an
// error returned by the peer. After err, the connection must be closed.
func (l *rpcConn) roundTrip(kind byte, args any, data io.Reader, answer any, timeout time.Duration) (refusal, err error) {
	if err := l.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	if err := l.out.WriteByte(kind); err != nil {
		return nil, err
	}
	if err := l.encoder.Encode(args); err != nil {
		return nil, err
	}
	if data != nil {
		if _, err := io.Copy(l.out, data); err != nil {
			return nil, err
		}
	}
	if err := l.out.Flush(); err != nil {
		return nil, err
	}
	var text string
	if err := l.decoder.Decode(&text); err != nil {
		return nil, err
	}
	if err := l.decoder.Decode(answer); err != nil {
		return nil, err
	}
	if text != "" {
		refusal = errors.New(text)
	}
	return refusal, nil
}

// isOpen reports whether the peer has kept an idle connection open. It blocks
// for a millisecond.
func (l *rpcConn) isOpen() bool {
	if err := l.SetReadDeadline(time.Now().Add(time.Millisecond)); err != nil {
		return false
	}
	// A peer sends nothing unasked, so only a timeout shows a usable connection.
	_, err := l.in.Peek(1)
	return errors.Is(err, os.ErrDeadlineExceeded)
}
