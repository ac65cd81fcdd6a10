package holders

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/vipd/vipd/election/cluster"
)

// releases remembers which of its terms this member has released. A restart needs no memory: it begins a new term.
type releases struct {
	attempted atomic.Uint64 // the last term whose release may be on record
	revoked   atomic.Uint64 // the last term in which this member has entered itself as unfenced
}

var errTermReleased = errors.New("this host has released the VIPs in this term, and holds again after an election")

// holdAgain makes sure that the next holder fences this member, which may have released term. No command of the log
// takes a release back, so the member gives up the term. The only voter cannot be elected again,
// and enters itself among the hosts to fence instead. So does a holder that enables fencing during its term, whose
// switchover would otherwise count as a clean release.
func (h *History) holdAgain(ctx context.Context, term uint64) error {
	released := h.releases.attempted.Load() == term
	if st := h.group.Machine.State(); !released && (st.Holder != nil || slices.Contains(st.Unfenced, *h.own())) {
		return nil
	}
	if released && len(h.group.View.Voters()) > 1 {
		h.group.StepDown(term, "this host has released the VIPs in this term")
		return errTermReleased
	}
	// The term is noted first, since a commit that fails may still take effect. The release must then undo the entry.
	h.releases.revoked.Store(term)
	return h.replicator.Commit(ctx, cluster.Command{Unstopped: h.own()})
}

// commitRelease records the release of term, and undoes the entry of [History.holdAgain].
func (h *History) commitRelease(term uint64) error {
	// The attempt is noted first, since a commit that fails may still take effect. If this member then held again in
	// term, its successor would take the service for stopped.
	h.releases.attempted.Store(term)
	if h.releases.revoked.Load() == term {
		if err := h.replicator.CommitUnlessHung(cluster.Command{Fenced: h.own(), Term: term}); err != nil {
			return err
		}
	}
	return h.replicator.CommitUnlessHung(cluster.Command{Released: true, Term: term})
}

func (h *History) own() *cluster.Holder {
	return &cluster.Holder{ID: string(h.group.Self), Name: h.group.Name, Address: h.group.Address.String()}
}
