package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/hint"
)

// This file finds out whether members can write, before a command comes to depend on that. A member whose disk has
// stalled or failed goes on acknowledging heartbeats, and an idle one does not know of the fault itself. So the leader
// appends an empty entry, and sees who stores it.

// changeVoters is [Membership.step] for a step after which voters are the voters. Every such step goes through here.
//
// Raft uses a configuration as soon as it is in the log, and accepts no other before that one is committed. If a
// majority of the new voters could not write, the step could be neither completed nor undone: the log would stand
// still, and nobody could be elected.
func (r *Membership) changeVoters(ctx context.Context, voters []raft.ServerID, f func() raft.IndexFuture) error {
	// step would wait too, but the proof must be recent.
	if err := r.awaitStepInterval(ctx); err != nil {
		return err
	}
	if err := r.checkQuorumWrites(ctx, voters); err != nil {
		return err
	}
	r.awaitStragglers(ctx) // Raft tells a member of its removal only if no request to it is in flight
	return r.step(ctx, f)
}

// checkQuorumWrites returns an error unless a majority of voters stores a new entry. The present voters need not be
// able to commit that entry, so that a member with a broken disk can be removed.
func (r *Membership) checkQuorumWrites(ctx context.Context, voters []raft.ServerID) error {
	if err := r.awaitWriters(ctx, voters, len(voters)/2+1); err != nil {
		return fmt.Errorf("too few of the future voters can write: %w", err)
	}
	return nil
}

// checkRemainderWrites is [Membership.checkQuorumWrites] for the voters that the whole removal of gone leaves.
func (r *Membership) checkRemainderWrites(ctx context.Context, gone raft.ServerID) error {
	return r.checkQuorumWrites(ctx, r.votersWithout(gone, r.redundantWitness(gone)))
}

// votersWithout returns the voters other than gone.
func (r *Membership) votersWithout(gone ...raft.ServerID) []raft.ServerID {
	return slices.DeleteFunc(r.group.View.Voters(), func(id raft.ServerID) bool { return slices.Contains(gone, id) })
}

// CheckAllWrite returns an error unless all hosts that the leader reaches store a new entry. It precedes a command that
// interrupts a VIP, and needs those hosts to restore it. It runs on any host, and blocks for up to [group.CommitTimeout].
func (r *Membership) CheckAllWrite(ctx context.Context) error {
	err := apiAllWrite.CallLeader(ctx, r.peers, rpc.None{})
	if errors.Is(err, rpc.ErrUnknownCall) { // the command must still work during a rolling upgrade
		return nil
	}
	return err
}

func (r *Membership) answerAllWrite(ctx context.Context, _ rpc.None) error {
	hosts := slices.DeleteFunc(r.group.Hosts(), func(id raft.ServerID) bool { return !r.group.Reachable(id) })
	return r.awaitWriters(ctx, hosts, len(hosts))
}

// awaitWriters appends an empty entry, and waits until needed of the members have stored it. The error names the others.
func (r *Membership) awaitWriters(ctx context.Context, members []raft.ServerID, needed int) error {
	ctx, cancel := context.WithTimeoutCause(ctx, group.CommitTimeout, errTimeout) // the leader's own disk may hold up the next call
	defer cancel()
	entry := r.group.Raft.LastIndex() + 1
	r.group.Raft.Barrier(group.CommitTimeout) // whether it is committed does not matter
	var missing []raft.ServerID
	err := r.await(ctx, func() bool {
		// Raft sends an entry only after the leader has stored it, so nothing is known of the others until then.
		if r.group.Raft.LastIndex() < entry {
			missing = []raft.ServerID{r.group.Self}
			return false
		}
		missing = slices.DeleteFunc(slices.Clone(members), func(id raft.ServerID) bool { return r.hasStored(id, entry) })
		return len(members)-len(missing) >= needed
	})
	if !errors.Is(err, errTimeout) {
		return err
	}
	return hint.New(fmt.Sprintf("%s did not store a log entry within %s", r.names(missing), group.CommitTimeout),
		"`vipd status` shows the cause; repair that member, or remove it first")
}

// hasStored reports whether a member has an entry that this leader has. A witness in a store and a casting vote have no
// disk that could stall unnoticed, and count unless they are known to fail.
func (r *Membership) hasStored(id raft.ServerID, entry uint64) bool {
	return id == r.group.Self || r.group.Guard.Matched(id) >= entry || (lease.IsStored(id) && !r.witness.Fails())
}

// names lists members for a message.
func (r *Membership) names(ids []raft.ServerID) string {
	var names []string
	for _, id := range ids {
		_, m, _ := r.group.Host.Cluster.Find(string(id))
		names = append(names, m.Name)
	}
	return strings.Join(names, ", ")
}
