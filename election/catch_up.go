package election

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
)

// The methods in this file end the restrictions of a restored member, see restore.go. They run on every host.

// catchUp applies the restrictions to this group, and lifts them once its log has caught up.
func (n *Node) catchUp(ctx context.Context) {
	var way wayBack
	for was := false; ; {
		changed, state := n.host.marks.restoreChanged.wait(), n.host.marks.restoreState()
		if state.Count != way.count {
			way = wayBack{count: state.Count}
		}
		restored := n.Restored()
		if restored || was {
			n.protocol.SetRestored(restored, way.sponsor)
			signal(n.reporter.due)
		}
		if was && !restored {
			n.log.Info("the restored data directory has caught up")
		}
		var retry <-chan time.Time
		if was = restored; restored && !state.Diverged && (!state.All || n.raftGroup == n.host.cluster) {
			switch alone := state.Shared && slices.Equal(n.view.Voters(), []raft.ServerID{n.self}); {
			case alone && n.raft.State() == raft.Leader: // elected under a configuration that the cluster has left behind
				n.host.marks.noteDiverged()
			case alone:
			case n.hasCaughtUp(ctx, way):
				n.host.marks.noteCaughtUp(n, state)
				continue
			default:
				n.chooseSponsor(ctx, &way)
			}
			retry = time.After(min(max(n.detect()/2, 100*time.Millisecond), time.Second))
		}
		select {
		case <-changed:
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}

// wayBack is a restored member's part in an election that cannot do without it.
type wayBack struct {
	count   int           // see [restoreState]
	sponsor raft.ServerID // the voter with the best log; empty until all have answered
	term    uint64        // above all terms in which this member may have voted; 0 until then
}

// hasCaughtUp reports whether this member has all that a leader has committed, and an entry of that
// leader's term. It may be the leader itself if all voters have confirmed that it has the best log.
func (n *Node) hasCaughtUp(ctx context.Context, way wayBack) bool {
	ctx, cancel := context.WithTimeout(ctx, briefTimeout+2*n.detect())
	defer cancel()
	l, err := n.peers.askLeader(ctx)
	if err != nil || l.ID == n.self && (way.term == 0 || l.Term <= way.term) {
		return false
	}
	return n.changed.until(ctx, func() bool {
		_, term := n.view.LastEntry()
		return term == l.Term && n.raft.AppliedIndex() >= max(l.Commit, 1)
	})
}

// chooseSponsor prepares an election if the voters that were not restored are too few for one. That needs
// the state of all voters, since any of them may have what this member has lost.
func (n *Node) chooseSponsor(ctx context.Context, way *wayBack) {
	own := n.summarize()
	if !slices.Contains(own.Voters, n.self) || slices.ContainsFunc(own.Voters, lease.IsStored) {
		return
	}
	best, sponsor, term, intact := own, n.self, own.Term, 0
	for _, s := range n.view.Configuration().Servers {
		if s.ID == n.self || s.Suffrage != raft.Voter {
			continue
		}
		report, err := n.host.marks.exchange(ctx, s)
		log := report.Logs[n.group.ID]
		if err != nil || !slices.Equal(log.Voters, own.Voters) {
			return
		}
		if term = max(term, log.Term); !log.Restored {
			intact++
		}
		if cmp.Or(cmp.Compare(log.LastTerm, best.LastTerm), cmp.Compare(log.LastIndex, best.LastIndex), cmp.Compare(sponsor, s.ID)) > 0 {
			best, sponsor = log, s.ID
		}
	}
	if intact > len(own.Voters)/2 {
		return
	}
	if way.term == 0 {
		if term = termAfterRecovery(term, time.Now()); n.guard.SkipTo(term) != nil {
			return
		}
		way.term = term
	}
	way.sponsor = sponsor
	n.protocol.SetRestored(true, sponsor)
}
