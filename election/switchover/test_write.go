package switchover

import (
	"cmp"
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/hint"
)

// This file finds out whether members can write. Their heartbeats do not show that, since those wait for no disk, and
// nor does the log: Raft sends entries only after the leader has stored them.

// apiWrite asks a member for a test write. Its path is the wire format.
//
//nolint:gochecknoglobals // never changed
var apiWrite = rpc.Command[writeRequest]{Path: "/write", Scope: rpc.PerGroup}

// writeRequest says what to write.
type writeRequest struct {
	Reserve uint64 `json:"reserve,omitempty"` // a term to reserve, see reserve.go; 0 for a write that has no effect
}

// keyTest is the key that a test write stores. Nothing reads it.
const keyTest = "vipd/test"

var errHangs = hint.New("a write to its data directory hangs", "check that host's disk")

// Route registers the peer call for a test write.
func (m *Disks) Route(r *rpc.Router) {
	apiWrite.Handle(r, func(ctx context.Context, w writeRequest) error {
		if w.Reserve != 0 {
			return m.reserve(ctx, w.Reserve)
		}
		return m.awaitWrite(ctx, func() error { return m.group.Data.Set([]byte(keyTest), []byte{1}) })
	})
}

// awaitWrite runs a write to this member's log file. It fails once [Disks.isHopeless], and if the disk has no room
// for more than that.
func (m *Disks) awaitWrite(ctx context.Context, write func() error) error {
	if m.isHopeless() { // or each call would leave a goroutine behind
		return m.whyHung()
	}
	written := make(chan error, 1)
	m.background.Go(func() { written <- cmp.Or(write(), m.group.Data.CheckRoom()) })
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	for !m.isHopeless() {
		select {
		case err := <-written:
			return err
		case <-poll.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return m.whyHung()
}

// isHopeless reports whether a write has failed, or has hung for half as long again as the limit. On the slowest disks a
// write that grows the file can just exceed that limit, which is no reason to refuse a command.
func (m *Disks) isHopeless() bool {
	c := m.group.Data.Condition()
	speed := m.group.Data.Speed()
	return c.Failure != nil || (c.Hangs && !speed.Stalled.IsZero() && time.Since(speed.Stalled) >= speed.Limit*3/2)
}

// whyHung returns the error of a test write on a disk that counts as hung.
func (m *Disks) whyHung() error {
	if failure := m.group.Data.Condition().Failure; failure != nil {
		return hint.New("it cannot write to its data directory: "+failure.Error(), "on that host, "+datadir.Remedy(failure))
	}
	return errHangs
}

// othersCanWrite reports whether enough other voters complete a test write to elect a leader without this one. A
// witness in a store has no disk that could hang with the hosts', and counts untested. So does a member of an earlier
// release, which acknowledges no heartbeat while it writes. [lease.Protocol.SetHanging] checks that all of them are in
// contact.
func (m *Disks) othersCanWrite(ctx context.Context) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	voters := m.group.View.Voters()
	missing := len(voters)/2 + 1
	var hosts []raft.ServerID
	for _, id := range voters {
		switch {
		case id == m.group.Self, pair.IsVoter(id): // a casting vote is with this host
		case lease.IsStored(id):
			missing--
		case m.group.Reachable(id):
			hosts = append(hosts, id)
		}
	}
	if len(hosts) < missing {
		return false
	}
	// The channel has room for all answers, since this function returns at the first quorum.
	answers := make(chan error, len(hosts))
	for _, id := range hosts {
		server, _, _ := m.group.Find(string(id))
		m.background.Go(func() { answers <- apiWrite.Call(ctx, m.peers, string(server.Address), writeRequest{}) })
	}
	for range hosts {
		if err := <-answers; err == nil {
			missing--
		}
		if missing <= 0 {
			return true
		}
	}
	return false
}
