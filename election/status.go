package election

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/diag"
)

// The methods in this file run on every host, except answerLead, which runs on
// the leader. StatusOfAll and Ask also query the leader.

// Status returns this host's local view of the cluster. It does not block.
func (n *Node) Status() cluster.Status {
	st := n.group.Machine.State()
	s := n.Outline()
	s.History = slices.Clone(st.History)
	s.Diagnostics = append(n.diagnose(s, st), n.Outdated.Diagnostics()...)
	if len(s.Diagnostics) > 0 {
		s.Trouble = diag.Lines(s.Diagnostics)
	}
	s.Explain(time.Now())
	return s
}

// Outline is Status without the history, the diagnostics and the explanations, for callers that look often.
func (n *Node) Outline() cluster.Status {
	st := n.group.Machine.State()
	leader := n.group.Leader()
	s := cluster.Status{
		ID: string(n.group.Self), Cluster: n.identity.Get().Cluster,
		Member: n.group.IsMember(), Removed: n.host.shared.IsRemoved(), Term: n.group.Raft.CurrentTerm(), Lease: n.Lease(),
		Leading: n.Leading(), Length: n.group.Protocol.Length(), Detect: n.group.Detect(), Reachable: -1,
		Unheld: n.Tenures.CurrentDowntime(), Frozen: st.Frozen, Appointment: st.Appointment,
	}
	// For a moment, a new leader has only the acknowledgements of an earlier term.
	heard, _ := n.group.Protocol.LastHeard()
	elected := s.Leading && !s.Lease.Held && n.group.Protocol.LedSince() < heard
	servers := n.group.View.Configuration().Servers
	s.Members = slices.Grow(s.Members, len(servers))
	for _, server := range servers {
		_, m, _ := n.group.Find(string(server.ID))
		if server.ID == n.group.Self { // the local record is newer than the replicated one
			m = n.Reporter.Reported()
		}
		seen := cluster.MemberStatus{Member: m, Voter: server.Suffrage == raft.Voter, Contact: n.group.Contact(server.ID, leader)}
		if elected {
			seen.Contact = 0
		}
		seen.Unheard = s.Leading && !elected && n.group.IsUnheard(server.ID)
		if wait := n.Holders.HoldDown(m); wait > 0 {
			seen.HoldDown = time.Now().Add(wait)
		}
		s.Members = append(s.Members, seen)
		// Raft does not know that this host has abdicated.
		if server.ID == leader && (leader != n.group.Self || s.Leading || s.Lease.Held) {
			s.Leader = m
		}
	}
	slices.SortFunc(s.Members, func(a, b cluster.MemberStatus) int { return cluster.CompareNames(a.Name, b.Name) })
	q := n.group.QuorumWithout("")
	s.Needed = q.Needed
	// After a restart, a holder counts as leading only once it has applied the log, which takes seconds on a slow disk.
	if s.Leading || s.Lease.Held {
		h := n.ownHolding()
		s.Reachable = q.Reachable
		s.Holding = &h
	}
	return s
}

// diagnose returns the problems of this host's disk and membership.
func (n *Node) diagnose(s cluster.Status, st cluster.State) []diag.Diagnostic {
	return cluster.HostFacts{
		Name:          n.group.Name,
		DiskTrouble:   n.store.Trouble(),
		Timing:        n.host.shared.LatestTiming(),
		AutoBootstrap: n.group.Settings.Load().Forms != nil,
		Foreign:       n.peers.Port.Foreign,
		LastRefusal:   n.peers.Port.LastRefusal,
		Bootstrapping: func() bool { return n.Formation() != "" },
		LogDiscarded:  func() bool { return n.Restored() && n.group.View.LastIndex() == 0 },
	}.Problems(s, st)
}

// maxQueries limits the queries of StatusOfAll, so that it ends before a client gives up.
const maxQueries = 3

// StatusOfAll is like Ask, but also waits, within the same timeout, until this
// host has applied everything that the leader had committed. All members
// therefore report a freeze right after `vipd freeze`. It asks a second time if a
// leader whose heartbeats arrive has not answered: one lost packet can delay a new
// connection by a second. A leader that was elected meanwhile is asked too.
func (n *Node) StatusOfAll(ctx context.Context) cluster.Status {
	s := n.Status()
	asked := make(map[string]int) // by leader
	for range maxQueries {
		asked[s.Leader.ID]++
		s = n.completeStatus(ctx, n.askTimeout(), n.catchUp)
		if !s.Unanswered() || asked[s.Leader.ID] == 2 {
			break
		}
	}
	return s
}

// Ask returns Status plus what only the leader knows: whether it holds the
// VIPs, and its last contact with each member. A follower queries the leader
// for at most T or one second, whichever is shorter. Without a response, those
// fields stay unknown.
func (n *Node) Ask(ctx context.Context) cluster.Status {
	return n.completeStatus(ctx, n.askTimeout(), n.peers.AskLeader)
}

// slowAnswerTimeout is how long AskPatiently waits for the second answer.
const slowAnswerTimeout = 5 * time.Second

// AskPatiently is like Ask, but gives a leader whose heartbeats arrive a second, longer try. It is for commands that
// poll for an outcome. Each query opens a new connection, so on slow links or with a starved leader every short one
// would time out.
func (n *Node) AskPatiently(ctx context.Context) cluster.Status {
	if s := n.Ask(ctx); !s.Unanswered() {
		return s
	}
	return n.completeStatus(ctx, slowAnswerTimeout, n.peers.AskLeader)
}

func (n *Node) askTimeout() time.Duration { return min(n.group.Detect(), group.BriefTimeout) }

// catchUp asks the leader, and waits until this host has applied what that has committed, or ctx is done.
func (n *Node) catchUp(ctx context.Context) (cluster.LeaderView, error) {
	l, err := rpc.LeadCall.CallLeader(ctx, n.peers, rpc.LeadQuery{Applied: n.group.Raft.AppliedIndex()})
	hasCaughtUp := func() bool { return n.group.Raft.AppliedIndex() >= l.Commit }
	for err == nil && ctx.Err() == nil && !hasCaughtUp() {
		briefly, cancel := context.WithTimeout(ctx, catchUpPoll)
		n.group.Changed.Until(briefly, hasCaughtUp)
		cancel()
	}
	return l, err
}

// catchUpPoll is how soon catchUp notices a barrier or a new leader's first entry, which signal no change.
const catchUpPoll = 10 * time.Millisecond

// completeStatus returns the status with the leader's answer, if ask gets that within the timeout. It reads this host's
// part afterwards.
func (n *Node) completeStatus(ctx context.Context, timeout time.Duration, ask func(context.Context) (cluster.LeaderView, error)) cluster.Status {
	s := n.Status()
	if s.Leading || s.Leader.ID == "" {
		return s
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	l, err := ask(ctx)
	if err != nil {
		return n.Status() // the leader may have been lost meanwhile
	}
	s = n.Status()
	if s.Leading {
		return s
	}
	s.Complete(l)
	s.Explain(time.Now())
	return s
}

// ownHolding reports whether this host holds the VIPs. It rechecks the lease,
// since the code that binds them may be stalled.
func (n *Node) ownHolding() cluster.Holding {
	h := n.handlers.Load().Holding()
	l := n.Lease()
	h.Held = h.Held && l.Held && h.Term == l.Term
	if !h.Held {
		h.Unheld = n.Tenures.CurrentDowntime()
	}
	return h
}

// answerLead serves a member's query for the leader-only state.
func (n *Node) answerLead(ctx context.Context, q rpc.LeadQuery) (cluster.LeaderView, error) {
	term := n.group.Raft.CurrentTerm()
	commit := n.group.Raft.CommitIndex()
	if server, _, known := n.group.Find(rpc.CallerOf(ctx).ID); known && q.Applied > 0 && q.Applied < commit {
		go n.group.Guard.TellCommit(server.ID, server.Address, term, commit) // a slow disk there must not delay the answer
	}
	caller, _ := n.group.Machine.State().Member(rpc.CallerOf(ctx).ID)
	return cluster.LeaderView{
		Caller: caller,
		ID:     n.group.Self, Term: term, Holding: n.ownHolding(), Contacts: n.contacts(), Commit: commit,
		Unheard: n.unheard(),
	}, nil
}

// unheard returns the IDs of the members that have not answered this leader since its election.
func (n *Node) unheard() (ids []string) {
	for _, s := range n.group.View.Configuration().Servers {
		if n.group.IsUnheard(s.ID) {
			ids = append(ids, string(s.ID))
		}
	}
	return ids
}

// contacts returns the time since this leader's last contact with each member,
// by ID.
func (n *Node) contacts() map[string]time.Duration {
	contacts := make(map[string]time.Duration)
	for _, s := range n.group.View.Configuration().Servers {
		contacts[string(s.ID)] = n.group.Contact(s.ID, n.group.Self)
	}
	return contacts
}

// Figures holds this host's election metrics.
type Figures struct {
	lease.Figures
	Writes     datadir.Writes
	RoundTrips map[string]time.Duration // from this leader to each member, by ID; empty on a follower
}

// Figures returns the current metrics. It does not block.
func (n *Node) Figures() Figures {
	f := Figures{Figures: n.group.Protocol.Figures(), Writes: n.store.Writes(), RoundTrips: make(map[string]time.Duration)}
	for id, took := range f.Figures.RoundTrips {
		if n.Leading() && id != n.group.Self && !lease.IsStored(id) {
			f.RoundTrips[string(id)] = took
		}
	}
	return f
}

// DiskSpeed says how long writes to the data directory take. It does not block.
func (n *Node) DiskSpeed() datadir.Speed { return n.store.Speed() }

// DiskFails reports whether writes to the data directory fail, hang or have
// recently hung.
func (n *Node) DiskFails() bool { return len(n.store.Trouble()) > 0 }

// Leading reports whether this member is the leader, with or without a lease. A leader that waits
// for its successor does not count.
func (n *Node) Leading() bool { return n.group.Leading() && !n.Resuming() }

// CommittedStatus is Status once this leader has applied all that earlier leaders have committed. It blocks for one commit.
func (n *Node) CommittedStatus(ctx context.Context) (cluster.Status, error) {
	if err := n.replicator.Barrier(ctx); err != nil {
		return cluster.Status{}, err
	}
	return n.Status(), nil
}
