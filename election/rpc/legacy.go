package rpc

import (
	"context"
	"errors"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// The methods in this file keep the status working in a cluster with members of release 0.1.0, which
// has /contacts in place of /lead.

// AskLeader returns what only the leader knows.
func (p *Peers) AskLeader(ctx context.Context) (l cluster.LeaderView, err error) {
	l, err = LeadCall.CallLeader(ctx, p, None{})
	if errors.Is(err, ErrLegacyPeer) {
		return p.askLegacyLeader(ctx)
	}
	return l, err
}

// askLegacyLeader builds the view of a leader without /lead. Such a leader does not say whether it holds
// the addresses. It counts as the holder once it has recorded itself as the holder of its term.
func (p *Peers) askLegacyLeader(ctx context.Context) (cluster.LeaderView, error) {
	l := cluster.LeaderView{Term: p.group.Raft.CurrentTerm(), ID: p.group.Leader()}
	var err error
	if l.Contacts, err = ContactsCall.CallLeader(ctx, p, None{}); err != nil {
		return cluster.LeaderView{}, err
	}
	if p.group.Leader() != l.ID || p.group.Raft.CurrentTerm() != l.Term {
		return cluster.LeaderView{}, cluster.ErrNoLeader
	}
	st := p.group.Machine.State()
	l.Caller, _ = st.Member(string(p.group.Self))
	if last := st.History.Last(); last.Term == l.Term {
		l.Holding = cluster.Holding{Held: true, Term: l.Term, For: max(0, time.Since(last.Time))}
	}
	return l, nil
}
