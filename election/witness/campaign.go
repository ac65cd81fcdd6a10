package witness

import (
	"bytes"

	"github.com/hashicorp/raft"
)

// This file resolves a deadlock of two hosts and a witness in an object store. If the leader has committed entries with
// the witness alone and then fails, the surviving host's log is behind, and Raft forbids the witness to vote for it.
// The witness has the entries, but no process that could send them.
//
// So the surviving host plays both parts. The host elects the witness by Raft's ordinary rules, and delivers the
// witness's requests to itself. Afterwards the host's log is complete, and the host wins the next election.

// campaign makes the witness campaign, and lead just long enough to send this host the entries that it lacks. args is
// this host's own pre-vote request. The witness and this host must form a quorum, because this host may lack the entry
// that demoted the witness. All voting rules still apply to this host, and a promise in the object must have expired as
// for any other candidate. The witness never holds a lease (Rule "stored vote").
func (v *Voter) campaign(args *raft.RequestPreVoteRequest) {
	// The cut below would end a lease that rests on the witness.
	if _, lease := v.Protocol.Current(); lease != 0 {
		return
	}
	v.Protocol.Stored.Cut() // so that the write withdraws any promise to this host
	var o object
	campaigns := false
	// Like any candidate, the witness stores its term and its own vote before it asks for another vote. Otherwise the
	// other host could get the witness's vote in the same term.
	if _, err := v.change(0, func(next *object) bool {
		campaigns = next.isQuorum(v.ID, v.Self) && next.ahead(args.LastLogIndex, args.LastLogTerm)
		campaigns = campaigns && v.mayTakeVote(next, args.LastLogIndex, args.LastLogTerm)
		if campaigns {
			next.Term = max(next.Term+1, args.Term)
			next.Vote = v.ID
			o = *next
		}
		return campaigns
	}); err != nil || !campaigns {
		return
	}
	index, term := o.last()
	h := v.header()
	answer, err := v.Receive(&raft.RequestVoteRequest{RPCHeader: h, Term: o.Term, LastLogIndex: index, LastLogTerm: term}, nil)
	if vote, ok := answer.(*raft.RequestVoteResponse); err == nil && ok && vote.Granted {
		v.replicateToSelf(&o)
	}
}

// replicateToSelf replicates the witness's log to this host while the witness is the leader. Like any leader, the
// witness starts at the last entry and goes back until the logs match. Nothing is committed until this host leads.
func (v *Voter) replicateToSelf(o *object) {
	h := v.header()
	for next, _ := o.last(); ; {
		if next <= o.Snapshot.Index && !v.sendSnapshot(o) {
			return
		}
		next = max(next, o.Snapshot.Index+1)
		call := &raft.AppendEntriesRequest{RPCHeader: h, Term: o.Term, PrevLogEntry: next - 1}
		call.PrevLogTerm = o.Snapshot.Term
		if next-1 > o.Snapshot.Index {
			call.PrevLogTerm = o.Entries[next-2-o.Snapshot.Index].Term
		}
		for _, e := range o.Entries[next-1-o.Snapshot.Index:] {
			call.Entries = append(call.Entries, &e)
		}
		answer, err := v.Receive(call, nil)
		a, ok := answer.(*raft.AppendEntriesResponse)
		lacksEntries := err == nil && ok && !a.Success && a.Term <= o.Term
		if !lacksEntries || next == 1 {
			return
		}
		next = min(next-1, a.LastLog+1)
	}
}

// sendSnapshot sends this host the witness's snapshot and reports whether it
// was installed.
func (v *Voter) sendSnapshot(o *object) bool {
	h := v.header()
	s := o.Snapshot
	answer, err := v.Receive(&raft.InstallSnapshotRequest{
		RPCHeader: h, SnapshotVersion: raft.SnapshotVersionMax, Term: o.Term, LastLogIndex: s.Index, LastLogTerm: s.Term,
		Configuration: s.Configuration, ConfigurationIndex: s.ConfigurationIndex, Size: int64(len(s.State)),
	}, bytes.NewReader(s.State))
	done, ok := answer.(*raft.InstallSnapshotResponse)
	return err == nil && ok && done.Success
}
