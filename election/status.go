package election

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/internal/diagnose"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/diag"
)

// The methods in this file run on every host, except answerLead, which runs on
// the leader. StatusOfAll and Ask also query the leader.

// Status returns this host's local view of the cluster. It does not block.
func (n *Node) Status() cluster.Status {
	st, s := n.group.machine.State(), n.Outline()
	s.History = slices.Clone(st.History)
	if s.Diagnostics = n.diagnose(s, st); len(s.Diagnostics) > 0 {
		s.Trouble = diag.Lines(s.Diagnostics)
	}
	s.Explain(time.Now())
	return s
}

// Outline is Status without the history, the diagnostics and the explanations, for callers that look often.
func (n *Node) Outline() cluster.Status {
	st := n.group.machine.State()
	leader := n.group.leader()
	s := cluster.Status{
		ID: string(n.group.self), Cluster: n.identity.get().Cluster,
		Member: n.group.isMember(), Removed: n.host.shared.isRemoved(), Term: n.group.raft.CurrentTerm(), Lease: n.Lease(),
		Leading: n.Leading(), Length: n.group.protocol.Length(), Detect: n.group.detect(), Reachable: -1,
		Unheld: n.tenures.currentDowntime(), Frozen: st.Frozen, Appointment: st.Appointment,
	}
	// For a moment, a new leader has only the acknowledgements of an earlier term.
	heard, _ := n.group.protocol.LastHeard()
	elected := s.Leading && !s.Lease.Held && n.group.protocol.LedSince() < heard
	servers := n.group.view.Configuration().Servers
	s.Members = slices.Grow(s.Members, len(servers))
	for _, server := range servers {
		_, m, _ := n.group.find(string(server.ID))
		if server.ID == n.group.self { // the local record is newer than the replicated one
			m = n.reporter.reported()
		}
		seen := cluster.MemberStatus{Member: m, Voter: server.Suffrage == raft.Voter, Contact: n.group.contact(server.ID, leader)}
		if elected {
			seen.Contact = 0
		}
		if wait := n.holders.holdDown(m.Name); wait > 0 {
			seen.HoldDown = time.Now().Add(wait)
		}
		s.Members = append(s.Members, seen)
		// Raft does not know that this host has abdicated.
		if server.ID == leader && (leader != n.group.self || s.Leading || s.Lease.Held) {
			s.Leader = m
		}
	}
	slices.SortFunc(s.Members, func(a, b cluster.MemberStatus) int { return cluster.CompareNames(a.Name, b.Name) })
	q := n.group.quorumWithout("")
	s.Needed = q.needed
	if s.Leading {
		h := n.ownHolding()
		s.Reachable, s.Holding = q.reachable, &h
	}
	return s
}

// diagnose returns the problems of this host's disk and membership.
func (n *Node) diagnose(s cluster.Status, st cluster.State) []diag.Diagnostic {
	return diagnose.Host{
		Name:          n.group.name,
		DiskTrouble:   n.store.Trouble(),
		Timing:        n.host.shared.latestTiming(),
		AutoBootstrap: n.group.settings.Load().Forms != nil,
		Foreign:       n.peers.port.Foreign,
		LastRefusal:   n.peers.port.LastRefusal,
		Bootstrapping: func() bool { return n.Formation() != "" },
		LogDiscarded:  func() bool { return n.Restored() && n.group.view.LastIndex() == 0 },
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
	applied := func(ctx context.Context, l cluster.LeaderView) {
		n.group.changed.until(ctx, func() bool { return n.group.raft.AppliedIndex() >= l.Commit })
	}
	s, asked := n.Status(), make(map[string]int) // by leader
	for range maxQueries {
		asked[s.Leader.ID]++
		if s = n.completeStatus(ctx, applied); !s.Unanswered() || asked[s.Leader.ID] == 2 {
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
	return n.completeStatus(ctx, func(context.Context, cluster.LeaderView) {})
}

func (n *Node) completeStatus(ctx context.Context, wait func(context.Context, cluster.LeaderView)) cluster.Status {
	s := n.Status()
	if s.Leading || s.Leader.ID == "" {
		return s
	}
	ctx, cancel := context.WithTimeout(ctx, min(n.group.detect(), briefTimeout))
	defer cancel()
	l, err := n.peers.askLeader(ctx)
	if err != nil {
		return n.Status() // the leader may have been lost meanwhile
	}
	wait(ctx, l)
	if s = n.Status(); s.Leading {
		return s
	}
	s.Complete(l)
	s.Explain(time.Now())
	return s
}

// ownHolding reports whether this host holds the VIPs. It rechecks the lease,
// since the code that binds them may be stalled.
func (n *Node) ownHolding() cluster.Holding {
	h, l := n.handlers.Load().Holding(), n.Lease()
	if h.Held = h.Held && l.Held && h.Term == l.Term; !h.Held {
		h.Unheld = n.tenures.currentDowntime()
	}
	return h
}

// answerLead serves a member's query for the leader-only state.
func (n *Node) answerLead(ctx context.Context, _ none) (cluster.LeaderView, error) {
	caller, _ := n.group.machine.State().Member(callerOf(ctx).ID)
	return cluster.LeaderView{
		Caller: caller,
		ID:     n.group.self, Term: n.group.raft.CurrentTerm(), Holding: n.ownHolding(), Contacts: n.contacts(), Commit: n.group.raft.CommitIndex(),
	}, nil
}

// contacts returns the time since this leader's last contact with each member,
// by ID.
func (n *Node) contacts() map[string]time.Duration {
	contacts := make(map[string]time.Duration)
	for _, s := range n.group.view.Configuration().Servers {
		contacts[string(s.ID)] = n.group.contact(s.ID, n.group.self)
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
	f := Figures{Figures: n.group.protocol.Figures(), Writes: n.store.Writes(), RoundTrips: make(map[string]time.Duration)}
	for id, took := range f.Figures.RoundTrips {
		if n.Leading() && id != n.group.self && !lease.IsStored(id) {
			f.RoundTrips[string(id)] = took
		}
	}
	return f
}

// DiskFails reports whether writes to the data directory fail, hang or were
// recently slow.
func (n *Node) DiskFails() bool { return len(n.store.Trouble()) > 0 }

// Leading reports whether this member is the leader, with or without a lease. A leader that waits
// for its successor does not count.
func (n *Node) Leading() bool { return n.group.leading() && !n.Resuming() }

// CommittedStatus is Status once this leader has applied all that earlier leaders have committed. It blocks for one commit.
func (n *Node) CommittedStatus(ctx context.Context) (cluster.Status, error) {
	if err := n.replicator.barrier(ctx); err != nil {
		return cluster.Status{}, err
	}
	return n.Status(), nil
}

// answerContacts serves followers that run release 0.1.0.
func (n *Node) answerContacts(context.Context, none) (map[string]time.Duration, error) {
	if !n.group.leading() {
		return nil, cluster.ErrNoLeader
	}
	return n.contacts(), nil
}
