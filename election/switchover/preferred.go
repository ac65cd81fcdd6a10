package switchover

import (
	"context"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/wait"
)

// AwaitPreferred waits, on a leader that has started cold and has no lease, while a member that is still starting has a
// higher priority than those that are ready. A member that runs at the election is out of quarantine 1.2 T later, which
// ends the wait. The result is the best successor, or nothing if the priorities call for none.
func (v *Mover) AwaitPreferred(ctx context.Context) (best cluster.Member) {
	limit := v.group.Protocol.Bound() * 6 / 5
	if led := v.group.Protocol.LedSince(); led != 0 {
		limit -= v.group.Now().Sub(led)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	// The priorities are in the log, which no member has applied after a cold start. So AwaitState precedes the
	// comparison, and is the last condition because it may need a commit.
	if _, until := v.group.Protocol.Current(); until != 0 || limit <= 0 || !v.group.StartedCold() || v.replicator.AwaitState(ctx) != nil {
		return best
	}
	for v.group.Leading() && v.hasPreferred(best) && ctx.Err() == nil {
		if m, err := v.SuccessorNow(ctx, "", lease.Ready); err == nil && ctx.Err() == nil {
			best = m
		}
		if v.hasPreferred(best) {
			wait.Sleep(ctx, v.group.Detect()/50)
		}
	}
	return best
}

// preferredSuccessor returns the result of [Mover.AwaitPreferred], if that member can still take over. The member is
// asked for by name, since a search for the best would pass it over for an entry that it has yet to receive.
func (v *Mover) preferredSuccessor(ctx context.Context) (_ cluster.Member, found bool) {
	preferred := v.AwaitPreferred(ctx)
	if preferred.ID == "" {
		return cluster.Member{}, false
	}
	m, err := v.searchBriefly(ctx, preferred.ID, lease.Ready)
	return m, err == nil
}

// hasPreferred reports whether a voter that may be ready soon has a higher priority than best, and than this member if that
// is healthy. A record from before the start says that its member is healthy, or that it has stopped.
func (v *Mover) hasPreferred(best cluster.Member) bool {
	var others []cluster.Member
	for _, id := range v.group.Candidates() {
		if _, m, ok := v.group.Find(string(id)); ok && !m.Witness {
			others = append(others, m)
		}
	}
	if len(others) == 0 {
		return false
	}
	floor := slices.MinFunc(others, func(a, b cluster.Member) int { return a.EffectivePriority() - b.EffectivePriority() })
	if me := v.reporter.Reported(); me.Healthy {
		floor = me
	}
	if best.ID != "" && best.EffectivePriority() > floor.EffectivePriority() {
		floor = best
	}
	mayAnswer := v.group.Now().Sub(v.group.Protocol.LedSince()) < v.group.Detect()/4
	return slices.ContainsFunc(others, func(m cluster.Member) bool {
		starting := m.Healthy || (!m.Able && !m.Paused && !m.Excluded)
		return m.EffectivePriority() > floor.EffectivePriority() && starting && (mayAnswer || v.group.Reachable(raft.ServerID(m.ID)))
	})
}
