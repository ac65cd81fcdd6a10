package api

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/hint"
)

// Witness queries every member's view of the witness concurrently.
func (g *GroupServer) Witness(ctx context.Context) ([]control.WitnessView, error) {
	s := g.Node.Status()
	w := g.Node.Witness.Status()
	if s.Cluster == "" || s.Removed {
		return nil, feature.WithExitCode(s.NoLeader())
	}
	if w.ID == "" || pair.IsVoter(w.ID) {
		return nil, nil
	}
	hosts := slices.DeleteFunc(s.Members, func(m cluster.MemberStatus) bool { return m.ID == w.ID })
	ctx, cancel := context.WithTimeout(ctx, peerQueryTimeout)
	defer cancel()
	views := make([]control.WitnessView, len(hosts))
	var wg sync.WaitGroup
	for i, m := range hosts {
		wg.Go(func() { views[i] = g.witnessView(ctx, m.Member) })
	}
	wg.Wait()
	return views, nil
}

func (g *GroupServer) witnessView(ctx context.Context, of cluster.Member) control.WitnessView {
	ctx, cancel := g.Node.UnlessAbsent(ctx, of.ID)
	defer cancel()
	w, err := g.Node.Witness.WitnessOf(ctx, of.ID)
	if err != nil {
		return control.WitnessView{Name: of.Name, Missing: hint.Text(err)}
	}
	view := control.WitnessView{Name: of.Name}
	if seen := publicWitness(w, time.Now()); seen != nil { // nil: that member has not heard of the witness yet
		view.Witness = *seen
	}
	return view
}

// AddWitness adds a witness in an object store, or makes the two hosts a pair.
func (h *HostServer) AddWitness(ctx context.Context, at control.WitnessPlace) error {
	if pair.IsURL(at.URL) {
		mode, err := pair.ParseURL(at.URL)
		if err != nil {
			return control.UsageError(hint.Of(err), "%v", err)
		}
		if mode == h.Cluster.Status().PairMode() && !h.Cluster.Witness.IsDefault() {
			return nil
		}
		control.SetProgress(ctx, "both hosts to confirm the mode")
	}
	if now := publicWitness(h.Cluster.Witness.Status(), time.Now()); now != nil && now.URL == at.URL && now.Voter && !now.Lost {
		return nil
	}
	return feature.WithExitCode(h.Witnesses.Add(ctx, at.URL))
}

// RemoveWitness takes the witness in a store out of the cluster.
func (h *HostServer) RemoveWitness(ctx context.Context) error {
	if h.Cluster.Witness.Status().ID == "" && h.Cluster.Status().Cluster != "" {
		return nil
	}
	if pair.IsVoter(h.Cluster.Witness.Status().ID) {
		control.SetProgress(ctx, "both hosts to end the pair")
	}
	return feature.WithExitCode(h.Cluster.Membership.RemoveWitness(ctx))
}
