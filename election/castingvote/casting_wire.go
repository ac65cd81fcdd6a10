package castingvote

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/election/witness"
)

// This file makes a pair's casting vote look like a member to Raft. The casting vote is a third voter without a
// process: the host that keeps it answers Raft's requests to it locally, and agrees with all of them. The other host
// gets errors and refusals, as from a member that is unreachable.
//
// The vote counts only from a certain term on, that of its last move or takeover. Raft has no call to skip terms, so
// the vote answers a request from an earlier one with that term, and Raft enters it as it would for any member.

// castingWire answers Raft's calls to the casting vote, and passes on all others. The vote stores nothing: Raft has
// written each term and entry on this host before it calls.
type castingWire struct {
	witness.Wire
	vote *Casting
}

// Wire returns a transport that answers Raft's calls to the vote, and passes all others on to next.
func (c *Casting) Wire(next witness.Wire) castingWire { return castingWire{next, c} }

var errNotKept = errors.New("this host cannot use the casting vote")

func castingHeader(id raft.ServerID) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(witness.Address)}
}

// AppendEntries implements [raft.Transport]. For the vote, it answers as a follower that has the whole log. For the
// peer, it notes a later term in the response, which the next election must exceed.
func (w castingWire) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if !pair.IsVoter(id) {
		err := w.Wire.AppendEntries(id, target, args, resp)
		if err == nil && resp.Term > args.Term && raftio.CheckTerm(resp.Term, args.Term) == nil {
			w.vote.peerTerm.Store(resp.Term)
		}
		return err
	}
	if first := w.vote.firstTerm(); args.Term < first { // it has got its vote only now, and would never count
		*resp = raft.AppendEntriesResponse{RPCHeader: castingHeader(id), Term: first}
		w.vote.skipped.Store(true)
		return nil
	}
	if len(args.Entries) == 0 {
		if err := w.vote.acknowledge(id, args.Term, w.vote.group.Detect()/4); err != nil {
			return err
		}
	} else if err := w.vote.accept(id, args); err != nil {
		return err
	}
	*resp = raft.AppendEntriesResponse{RPCHeader: castingHeader(id), Term: args.Term, Success: true}
	return nil
}

// InstallSnapshot implements [raft.Transport]. The vote always accepts, since a snapshot has only what is committed
// already, and its response extends no lease.
func (w castingWire) InstallSnapshot(
	id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	if !pair.IsVoter(id) {
		return w.Wire.InstallSnapshot(id, target, args, resp, data)
	}
	*resp = raft.InstallSnapshotResponse{RPCHeader: castingHeader(id), Term: args.Term, Success: true}
	return nil
}

// RequestPreVote implements [raft.WithPreVote]. The vote grants it if this host may use the vote, and the term is above
// both the vote's and the peer's. A candidate in too low a term gets the one that it must skip to.
func (w castingWire) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if !pair.IsVoter(id) {
		if first := w.vote.firstTerm(); args.Term < first && !w.vote.isConfigured() { // or the vote's return deposes the holder
			*resp = raft.RequestPreVoteResponse{RPCHeader: castingHeader(id), Term: first}
			w.vote.skipped.Store(true)
			return nil
		}
		return w.Wire.RequestPreVote(id, target, args, resp)
	}
	v, kept := w.vote.kept()
	kept = kept && !w.vote.awaitsTakeover()
	past := max(v.Term, w.vote.peerTerm.Load())
	*resp = raft.RequestPreVoteResponse{RPCHeader: castingHeader(id), Term: args.Term, Granted: kept && args.Term > past}
	if kept && !resp.Granted {
		// Raft enters a response's term only if that is above the request's, and then campaigns in the next.
		resp.Term = w.vote.electionTerm(max(past, args.Term+1)) - 1
		w.vote.skipped.Store(true)
	} else if first := w.vote.firstTerm(); args.Term < first { // or the keeper elects it, and never gives it the vote
		resp.Term = first
		w.vote.skipped.Store(true)
	}
	return nil
}

// RequestVote implements [raft.Transport]. The vote elects its keeper only in a term after the one in which it was
// given (Rule "receive").
func (w castingWire) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if !pair.IsVoter(id) {
		return w.Wire.RequestVote(id, target, args, resp)
	}
	c := w.vote
	c.mu.Lock()
	defer c.mu.Unlock()
	granted := c.counts(args.Term - 1) // the giver may have won its own term with the vote
	*resp = raft.RequestVoteResponse{RPCHeader: castingHeader(id), Term: args.Term, Granted: granted, Peers: lease.EncodeBound(c.group.Protocol.Bound())}
	return nil
}

// acknowledge answers the leader of term, and extends its lease. It waits for a vote that is on its way, since Raft
// backs off after an error.
func (c *Casting) acknowledge(id raft.ServerID, term uint64, wait time.Duration) error {
	// A non-voter's acknowledgement counts for nothing, but Raft promotes only a member that answers.
	if !c.group.IsVoter(id) {
		return nil
	}
	if !c.counts(term) {
		// The voters may have only just become a pair, whose ledger [Pairing.Run] has yet to begin.
		if _, isPair := c.pairing.current(); !isPair {
			c.pairing.due.Send()
		}
		c.await(term, wait, func() bool { return c.counts(term) })
	}
	// The wait above is outside the lock, which a cut must get at once. So the vote is checked again under the lock.
	c.mu.Lock()
	defer c.mu.Unlock()
	sent := c.group.Now() // before the checks, so that a stall after them extends nothing
	if !c.counts(term) {
		return errNotKept
	}
	// A vote that may not support a lease still acknowledges, so the group keeps its leader and can commit.
	if !c.hasLapsed() && !c.hasReleased() {
		c.group.Protocol.Stored.Cast(id, term, sent)
	}
	return nil
}

// accept acknowledges entries (Rule "members"). A peer that is up first gets the time to store the entries, or a
// takeover would lose the latest commands.
func (c *Casting) accept(id raft.ServerID, args *raft.AppendEntriesRequest) error {
	voters := c.group.View.Voters()
	last := args.PrevLogEntry + uint64(len(args.Entries))
	for _, e := range args.Entries {
		if e.Type == raft.LogConfiguration { // Raft may not have applied it yet
			voters = lease.Voters(raft.DecodeConfiguration(e.Data))
		}
	}
	lags := func(host raft.ServerID) bool {
		return host != c.group.Self && host != id && c.group.Guard.Matched(host) < last
	}
	// These entries take the vote away, or it has none. The vote acknowledges the entries only after all hosts have, or
	// one host could end the pair alone while the other still uses the vote.
	if !slices.Contains(voters, id) && !group.LeftOut(ruleMembers) {
		if !c.await(args.Term, time.Hour, func() bool { return !slices.ContainsFunc(voters, lags) }) {
			return errNotKept
		}
		return nil
	}
	// The wait for the peer is short, since this host must go on committing if the peer's disk is slow.
	c.await(args.Term, min(c.group.Detect(), group.BriefTimeout)/2, func() bool {
		return group.LeftOut(ruleMembers) || !slices.ContainsFunc(voters, func(host raft.ServerID) bool { return lags(host) && c.group.Reachable(host) })
	})
	// An error would make Raft back off, so this waits for the vote for as long as this host leads.
	c.await(args.Term, time.Hour, func() bool { return c.counts(args.Term) || !c.group.IsVoter(id) })
	if !c.group.IsVoter(id) && !group.LeftOut(ruleMembers) {
		return errNotKept // Raft repeats the call
	}
	return c.acknowledge(id, args.Term, 0)
}

// await reports whether a condition comes true in time, and while this host leads term.
func (c *Casting) await(term uint64, limit time.Duration, condition func() bool) (holds bool) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	c.group.Changed.Until(ctx, func() bool {
		holds = condition()
		return holds || !c.group.View.Leading(term)
	})
	return holds
}
