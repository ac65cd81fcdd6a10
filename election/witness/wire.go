package witness

import (
	"errors"
	"io"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/hint"
)

// This file makes the witness look like any other member to Raft. It is the layer of the transport that tells the
// witness's ID from those of hosts. It lies below the guard of package lease, so the lease rules see the witness's
// responses like all others.

// Network is the transport to the other hosts.
type Network interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

// Wire routes RPCs for the witness to its object, and all others to the
// network.
type Wire struct {
	Network
	Voter func() *Voter // returns nil if this host cannot use the object
}

var errNoStore = hint.New("this host can't use the store of the witness", "`vipd witness status` says why")

// voter returns the voter for id. It fails if this host has another witness's object open, as just after a replacement,
// since that must not answer for this one.
func (w Wire) voter(id raft.ServerID) (*Voter, error) {
	if v := w.Voter(); v != nil && v.ID == id {
		return v, nil
	}
	return nil, errNoStore
}

// AppendEntries implements [raft.Transport].
func (w Wire) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if !lease.IsStored(id) {
		return w.Network.AppendEntries(id, target, args, resp)
	}
	v, err := w.voter(id)
	if err == nil {
		*resp, err = v.AppendEntries(args)
	}
	return err
}

// InstallSnapshot implements [raft.Transport].
func (w Wire) InstallSnapshot(
	id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	if !lease.IsStored(id) {
		return w.Network.InstallSnapshot(id, target, args, resp, data)
	}
	v, err := w.voter(id)
	if err == nil {
		*resp, err = v.InstallSnapshot(args, data)
	}
	return err
}

// RequestVote implements [raft.Transport].
func (w Wire) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if !lease.IsStored(id) {
		return w.Network.RequestVote(id, target, args, resp)
	}
	v, err := w.voter(id)
	if err == nil {
		*resp, err = v.RequestVote(args)
	}
	return err
}

// RequestPreVote implements [raft.WithPreVote]. A store that this host cannot use counts as a rejection, which the
// candidate repeats at once: a process that has just started may not have opened it yet.
func (w Wire) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if !lease.IsStored(id) {
		return w.Network.RequestPreVote(id, target, args, resp)
	}
	*resp = raft.RequestPreVoteResponse{ID: []byte(id), Term: args.Term}
	if v, err := w.voter(id); err == nil {
		*resp = v.RequestPreVote(args)
	}
	return nil
}

// TimeoutNow implements [raft.Transport]. The witness never takes over.
func (w Wire) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	if lease.IsStored(id) {
		return errors.New("a witness can't take over")
	}
	return w.Network.TimeoutNow(id, target, args, resp)
}
