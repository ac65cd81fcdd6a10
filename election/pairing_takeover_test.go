package election

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/castingvote"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/restore"
)

// splitPair returns a pair whose standby has taken over behind a split, and has recorded a freeze there.
func splitPair(t *testing.T) (heal func(), holder, standby *host) {
	t.Helper()
	w, holder, standby := formPair(t, pair.Available)
	holder.node.Tenures.SetTenure(cluster.Tenure{Held: true, Term: holder.node.Lease().Term})
	w.isolate(holder.cfg.Address.String(), true)
	standby.takeOver()
	standby.node.Tenures.SetTenure(cluster.Tenure{Held: true, Term: standby.node.Lease().Term})
	standby.freeze()
	return func() { w.isolate(holder.cfg.Address.String(), false) }, holder, standby
}

func (h *host) awaitRewind() {
	h.t.Helper()
	if err := errors.Join(<-h.done, h.node.Close()); !errors.Is(err, restore.ErrDiverged) {
		h.t.Fatalf("%s ended with %v", h.cfg.Name, err)
	}
}

func TestPairHolderOutbidsWithoutClosingItsGate(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		heal, a, b := splitPair(t)
		before := a.node.Lease().Term
		rival := b.node.Lease().Term
		heal()
		stays(t, "the holder holds", a.holds)
		if l := a.node.Lease(); l.Term <= rival || l.RaisedFrom != before || b.holds() {
			t.Errorf("the lease is %+v, after the terms %d and %d", l, before, rival)
		}
		b.awaitRewind()
		b.start()
		stays(t, "the holder holds", a.holds)
		awaitMeeting(t, a, b)
		if b.node.Orders.Frozen() != nil {
			t.Error("the loser has kept its freeze")
		}
		haltAll(t, []*host{a, b})
	})
}

func TestPairLoserTakesOverWithTheRestOfItsLog(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		heal, a, b := splitPair(t)
		if err := b.node.group.Raft.Snapshot().Error(); !errors.Is(err, raft.ErrNothingNewToSnapshot) {
			t.Errorf("a snapshot of entries that the peer lacks: %v", err)
		}
		heal()
		b.awaitRewind()
		a.mustHalt()
		b.start()
		time.Sleep(2 * defaultDetect)
		b.takeOver()
		b.mustHalt()
	})
}

func TestPairLoserDiscardsALogThatItCannotRewind(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		heal, a, b := splitPair(t)
		for range castingvote.MaxRewind {
			b.freeze()
		}
		if err := b.node.group.Raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		heal()
		b.awaitRewind()
		b.start()
		if !b.node.Pair().Status().Yielded {
			t.Error("the loser does not know that it has to catch up")
		}
		awaitMeeting(t, a, b)
		if b.node.Orders.Frozen() != nil {
			t.Error("the loser has kept its freeze")
		}
		haltAll(t, []*host{a, b})
	})
}

// A repeated call must not end the pair that the first one has begun.
func TestPairKeepsItsVoteIfItIsFormedAgain(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, a, b := formPair(t, pair.Available)
		before, _ := a.node.Status().CastingVote()
		err := b.node.Membership.AddWitness(t.Context(), pair.Available.URL())
		if after, _ := a.node.Status().CastingVote(); err != nil || after.ID != before.ID {
			t.Errorf("the casting vote %s became %s: %v", before.ID, after.ID, err)
		}
		haltAll(t, []*host{a, b})
	})
}
