package api

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// undoneTime is how long the status reports the commands that a takeover has lost.
const undoneTime = time.Hour

// undone reports the commands that were lost when the hosts of a pair met after a split.
func undone(h cluster.History, now time.Time) (found []diag.Diagnostic) {
	for _, c := range slices.Backward(h) {
		if c.Undone != "" && now.Sub(c.Healed) < undoneTime {
			found = append(found, diag.PairUndone(c.To, c.Time.In(now.Location()), c.Undone))
		}
	}
	return found
}

const (
	pairStartTimeout = 3 * time.Second // for the leader to begin forming the configured pair
	pairTimeout      = 20 * time.Second
)

// awaitPair waits until this host, which has just joined, is one of a pair. It returns at once if no pair is
// configured or being formed. The leader forms the pair that its file names. If it does not, this host asks for the one in its own file,
// and so learns why.
func (h *HostServer) awaitPair(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pairTimeout+10*h.Cluster.Detect())
	defer cancel()
	at := h.File().Witness.URL
	began := time.Now()
	for {
		s := h.Cluster.Status()
		replacesDefault := pair.IsURL(at) && h.Cluster.Witness.IsDefault()
		switch {
		case len(s.Hosts()) > 2, h.isPaired(s) && !replacesDefault:
			return nil
		case hasCastingVote(s) && !replacesDefault:
		case !pair.IsURL(at):
			return nil
		case time.Since(began) < pairStartTimeout:
		case h.Cluster.Membership.IsWitnessDue(ctx, at):
			if err := h.Witnesses.Add(ctx, at); err != nil {
				return err
			}
		case ctx.Err() == nil && !hasCastingVote(h.Cluster.Status()): // an operator has ended the pair, or chosen a witness
			return nil
		}
		control.SetProgress(ctx, "the two hosts to become a pair")
		if !wait.Sleep(ctx, 50*time.Millisecond) {
			return hint.New("that takes longer than usual", "see `vipd status` on both hosts")
		}
	}
}

// isPaired reports whether both hosts and the casting vote are voters in all groups, and this host has met the other.
func (h *HostServer) isPaired(s cluster.Status) bool {
	lagging := slices.ContainsFunc(h.Groups(), func(g *GroupServer) bool { return !allVote(g.Node.Status()) })
	return allVote(s) && !lagging && h.Cluster.Pair().Status().Active
}

func allVote(s cluster.Status) bool {
	return s.PairMode() != "" && !slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool { return !m.Voter })
}

func hasCastingVote(s cluster.Status) bool {
	_, found := s.CastingVote()
	return found
}
