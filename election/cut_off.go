package election

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/wait"
)

// No detour leads through a witness in a store. A named group's leader whose
// start needs the cluster's log then makes way, and is ineligible until it reaches that again.

// stepDownIfCutOff runs on every host until ctx is done. A successor that answers is used soon. Otherwise the other
// host may have failed, and this one gets the time to win the cluster's election too.
func (n *Node) stepDownIfCutOff(ctx context.Context) {
	var lastOK lease.Instant // 0 unless the leader is cut off
	for wait.Poll(ctx, n.group.Changed.Next, func() bool { return n.group.Leading() || lastOK != 0 }) {
		if !n.group.Leading() || !n.handlers.Load().Holding().CutOff {
			lastOK = 0
			continue
		}
		if lastOK == 0 {
			lastOK = n.group.Now().Add(-time.Second) // the previous poll
		}
		lasted := n.group.Now().Sub(lastOK)
		if lasted < group.BriefTimeout+2*n.group.Detect() {
			continue
		}
		_, err := n.Mover.SuccessorNow(ctx, "", lease.Ready)
		if err == nil || (n.group.HasStoredVoter() && lasted > 2*lease.StoredDetect(n.group.Detect())) {
			n.stayIneligible(ctx)
			lastOK = 0
		}
	}
}

// stayIneligible keeps this host from holding until it reaches the cluster's leader.
func (n *Node) stayIneligible(ctx context.Context) {
	n.group.Log.Warn("this host makes way, because " + diag.CutOff)
	n.Reporter.SetCutOff(true)
	defer n.Reporter.SetCutOff(false)
	for ctx.Err() == nil {
		if n.group.Leading() {
			n.releaseAndMakeWay(ctx)
		}
		if _, err := n.host.dirty.Write(ctx, nil); err == nil {
			return
		}
		wait.Sleep(ctx, max(n.group.Detect()/2, time.Second))
	}
}

// releaseAndMakeWay ends the term of a leader whose lease is running out. If nothing runs here by then, it records a
// release, since the successor may be unable to ask.
//
//nolint:contextcheck // each commit has a timeout of its own
func (n *Node) releaseAndMakeWay(ctx context.Context) {
	term := n.group.Raft.CurrentTerm()
	lapsing, cancel := context.WithTimeout(ctx, group.BriefTimeout+2*n.group.Detect())
	defer cancel()
	clean := n.group.Changed.Until(lapsing, func() bool { return !n.Lease().Held && n.runsNothing() })
	if clean && n.group.Machine.State().History.Last().Term == term {
		if err := n.Holders.Released(term); err != nil {
			n.group.Log.Debug("the next holder may fence this host", zap.Error(err))
		}
	}
	to, err := n.Mover.Successor(ctx, "", lease.Unwell)
	if err == nil && n.Mover.Intend(diag.CutOff, cluster.ByItself) == nil {
		_ = n.Mover.HandOver(ctx, to, term) // a failure forces an election
	}
	n.group.StepDown(term, diag.CutOff)
}

// runsNothing reports whether this host would tell the group's next holder that it is clean.
func (n *Node) runsNothing() bool {
	h := n.handlers.Load().Dirty
	if h == nil {
		return false
	}
	a := h.Answer(dirty.Question{})
	return !slices.ContainsFunc(slices.Concat(a.Runs, a.Unprobed), func(r dirty.Run) bool {
		return r.Group == n.group.Info.Name || r.Left
	})
}
