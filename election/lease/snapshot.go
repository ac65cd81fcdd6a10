package lease

import (
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/wait"
)

// AppendEntries names the entry that precedes the new ones, and the follower
// checks it against its log. hashicorp/raft looks for that entry only in the
// log. If it is the last entry of an installed snapshot, the log lacks it or
// has an older entry at that index. Raft then rejects every request, and the
// leader resends the snapshot forever.

// appendAfterSnapshot passes AppendEntries to Raft and works around that bug. If Raft
// rejects the request and the preceding entry is the last one in this member's
// snapshot, both logs agree up to there. It then deletes the log up to that
// entry and retries without a preceding entry.
//
// It also caps the commit index at the request's last entry. Raft would
// otherwise commit later entries, which may come from another leader (Raft,
// figure 2: "min(leaderCommit, index of last new entry)").
func (g *Guard) appendAfterSnapshot(call raft.RPC, c *raft.AppendEntriesRequest, pass pass) (any, error) {
	if isHeartbeat(c) { // carries no log position
		return pass(call, c)
	}
	own := *c
	own.LeaderCommitIndex = min(c.LeaderCommitIndex, c.PrevLogEntry+uint64(len(c.Entries)))
	// Raft gets the request first, so that the workaround deletes entries only after a rejection in the leader's own
	// term.
	response, err := pass(call, &own)
	a, ok := response.(*raft.AppendEntriesResponse)
	if err != nil || !ok || a.Success || a.Term != c.Term {
		return response, err
	}
	if !a.NoRetryBackoff && len(c.Entries) > 0 {
		return nil, errNotStored
	}
	if c.PrevLogEntry == 0 {
		return response, nil
	}
	if index, term := g.raft.Snapshot(); index != c.PrevLogEntry || term != c.PrevLogTerm || g.raft.Forget(index) != nil {
		return response, err
	}
	own.PrevLogEntry = 0
	own.PrevLogTerm = 0
	return pass(call, &own)
}

// errNotStored replaces Raft's answer to entries that it could not write, as on a full disk. The leader would take
// that for a mismatch and go back in the log each time, until it has only a snapshot to send, which may be older
// than this member's.
var errNotStored = errors.New("this member cannot store the entries")

// handleSnapshot passes a snapshot to Raft unless this member is already past it. Raft would install that one too, and
// keep its list of members although the log has a later one. Such a snapshot comes from a call that timed out, or from
// the leader's last attempt to reach a removed member that had this address.
func (g *Guard) handleSnapshot(call raft.RPC, c *raft.InstallSnapshotRequest) (any, error) {
	if !g.raft.IsPast(c.LastLogIndex, c.LastLogTerm) {
		return g.pass(call, c)
	}
	// The snapshot follows the request on the connection, and would be taken for the next request.
	if _, err := io.Copy(io.Discard, call.Reader); err != nil {
		return nil, err
	}
	term := g.raft.Term()
	return &raft.InstallSnapshotResponse{RPCHeader: g.header(), Term: term, Success: term == c.Term}, nil
}

const (
	snapshotBackoff    = 100 * time.Millisecond // initial backoff before a snapshot is resent; doubles each time
	maxSnapshotBackoff = 10 * time.Second
)

// snapshotProgress records the last snapshot that a peer installed, and how many times
// in a row.
type snapshotProgress struct {
	index, matched uint64 // matched is the peer's match index at that time
	times          int
}

// snapshotRepeats returns how many times in a row a peer has installed the snapshot at
// index without making progress in the log.
func (g *Guard) snapshotRepeats(id raft.ServerID, index uint64) int {
	last, _ := g.snapshots.Load(id)
	if last, ok := last.(snapshotProgress); ok && last.index == index && last.matched == g.Matched(id) {
		return last.times
	}
	return 0
}

// resendDelay returns the backoff before sending a peer the snapshot at index. It is
// zero at first and doubles, up to 10 s, each time the same snapshot fails to
// help. Raft has its own backoff for unreachable peers.
func (g *Guard) resendDelay(id raft.ServerID, index uint64) time.Duration {
	if times := g.snapshotRepeats(id, index); times > 0 {
		return wait.Backoff(times-1, snapshotBackoff, maxSnapshotBackoff)
	}
	return 0
}

// recordSnapshot records that a peer has installed a snapshot.
func (g *Guard) recordSnapshot(id raft.ServerID, index uint64) {
	now := snapshotProgress{index: index, matched: g.Matched(id), times: g.snapshotRepeats(id, index) + 1}
	g.snapshots.Store(id, now)
	if now.times == 3 {
		g.log.Warn("a member does not catch up: it gets the same snapshot again and again", zap.String("member", string(id)),
			zap.Uint64("index", index), zap.String("hint", "`vipd status` and the log of that member may say why"))
	}
}

// InstallSnapshot sends a snapshot to a peer, with exponential backoff if the
// same snapshot does not help. The response is neither an acknowledgement nor a
// promise.
func (g *Guard) InstallSnapshot(
	id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	if err := g.protocol.maySend(args.Term); err != nil {
		return err
	}
	if err := sleep(g.resendDelay(id, args.LastLogIndex), g.ending); err != nil {
		return err
	}
	err := g.wire.InstallSnapshot(id, target, args, resp, data)
	if err == nil && g.isStaleResponse(args.Term, resp.Term) {
		return errStaleTerm
	}
	if err == nil && resp.Success {
		g.recordSnapshot(id, args.LastLogIndex)
	}
	return err
}
