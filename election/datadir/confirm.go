package datadir

import (
	"errors"

	"github.com/hashicorp/raft"
)

// This file covers the last write of an earlier process. If its sync has failed, raft.db shows an entry or a vote that the
// disk may lack. Raft acknowledges an entry that it has already, and repeats a vote, without writing anything.

// Admit returns an error if a request of Raft must not be handled, because the answer could rest on such a write. The first
// request for entries or a vote waits for one flush. Heartbeats need no disk, and always pass.
func (s *Store) Admit(call raft.RPC) error {
	disk, hasCache := s.Disk.(interface{ Confirm() error })
	if !hasCache || s.confirmed.Load() || !isAnsweredFromDisk(call) {
		return nil
	}
	if c := s.Condition(); c.Hangs { // or each request would leave a goroutine behind
		return errors.New(c.Trouble)
	}
	if err := s.attempt(disk.Confirm); err != nil {
		return err
	}
	s.confirmed.Store(true)
	return nil
}

// isAnsweredFromDisk reports whether a success in answer to a request promises that something is stored.
func isAnsweredFromDisk(call raft.RPC) bool {
	switch c := call.Command.(type) {
	case *raft.AppendEntriesRequest:
		return len(c.Entries) > 0
	case *raft.RequestVoteRequest:
		return true
	}
	return false
}

// Confirm makes all that the database shows durable.
func (d *database) Confirm() error { return d.update(func() error { return nil }) }
