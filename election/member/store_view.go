package member

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/rpc"
)

// WitnessOf returns a member's view of the object-store witness. It blocks
// until the member responds or ctx is done. It runs on every host.
func (w *StoreVote) WitnessOf(ctx context.Context, id string) (s cluster.WitnessStatus, err error) {
	server, _, _ := w.group.Find(id)
	if server.ID == w.group.Self {
		return w.Status(), nil
	}
	return apiWitness.Call(ctx, w.peers, string(server.Address), rpc.None{})
}

// TryStore makes all hosts test concurrently whether an object store is
// suitable for a witness. The first failure is returned and cancels the other
// tests.
func (w *StoreVote) TryStore(ctx context.Context, at string) error {
	trying, ctx := errgroup.WithContext(ctx)
	for _, s := range w.group.View.Configuration().Servers {
		if lease.IsStored(s.ID) {
			continue
		}
		trying.Go(func() error {
			err := w.tryStoreOn(ctx, s, at)
			_, m, _ := w.group.Find(string(s.ID))
			if err != nil && pair.IsURL(at) {
				return fmt.Errorf("%s cannot be part of such a pair: %w", m.Name, err)
			}
			if _, silent := errors.AsType[*rpc.UnreachableError](err); silent {
				return fmt.Errorf("%s has to try the store, and does not answer: %w", m.Name, err)
			}
			if err != nil {
				return fmt.Errorf("%s can't use this store: %w", m.Name, err)
			}
			return nil
		})
	}
	return trying.Wait()
}

func (w *StoreVote) tryStoreOn(ctx context.Context, s raft.Server, at string) error {
	if s.ID == w.group.Self {
		return w.tryStore(ctx, at)
	}
	return w.peers.RetryWithoutLeader(ctx, func() error { return apiTryStore.Call(ctx, w.peers, string(s.Address), at) })
}

// HadOne reports whether the cluster has ever had an object-store witness.
func (w *StoreVote) HadOne() bool {
	now := w.group.Host.Cluster.Machine.State().Witness
	return now.ID != "" || now.Removed
}

// IsDefault reports whether the third vote is left to the default, see [cluster.Witness.Default].
func (w *StoreVote) IsDefault() bool { return w.group.Host.Cluster.Machine.State().Witness.Default }

// NoteCutOff returns ErrCutOff in place of [cluster.ErrNoLeader] if another host leads with the witness's vote.
func (w *StoreVote) NoteCutOff(err error) error {
	if v := w.Voter(); v != nil && errors.Is(err, cluster.ErrNoLeader) && w.group.MissesLeader() {
		if to := v.Status().Promised; to != "" && to != string(w.group.Self) {
			return rpc.ErrCutOff
		}
	}
	return err
}
