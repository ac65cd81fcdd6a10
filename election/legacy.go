package election

import (
	"context"
	"errors"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// The methods in this file keep the status working in a cluster with members of release 0.1.0, which
// has /contacts in place of /lead.

// askLeader returns what only the leader knows.
func (p *peers) askLeader(ctx context.Context) (l cluster.LeaderView, err error) {
	l, err = apiLead.callLeader(ctx, p, none{})
	if errors.Is(err, errLegacyPeer) {
		return p.askLegacyLeader(ctx)
	}
	return l, err
}

// askLegacyLeader builds the view of a leader without /lead. Such a leader does not say whether it holds
// the addresses. It counts as the holder once it has recorded itself as the holder of its term.
func (p *peers) askLegacyLeader(ctx context.Context) (cluster.LeaderView, error) {
	l := cluster.LeaderView{Term: p.group.raft.CurrentTerm(), ID: p.group.leader()}
	var err error
	if l.Contacts, err = apiContacts.callLeader(ctx, p, none{}); err != nil {
		return cluster.LeaderView{}, err
	}
	if p.group.leader() != l.ID || p.group.raft.CurrentTerm() != l.Term {
		return cluster.LeaderView{}, cluster.ErrNoLeader
	}
	st := p.group.machine.State()
	l.Caller, _ = st.Member(string(p.group.self))
	if last := st.History.Last(); last.Term == l.Term {
		l.Holding = cluster.Holding{Held: true, Term: l.Term, For: max(0, time.Since(last.Time))}
	}
	return l, nil
}
