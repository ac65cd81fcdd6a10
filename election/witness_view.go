package election

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/pair"
)

// WitnessOf returns a member's view of the object-store witness. It blocks
// until the member responds or ctx is done. It runs on every host.
func (n *Node) WitnessOf(ctx context.Context, id string) (s cluster.WitnessStatus, err error) {
	server, _, _ := n.find(id)
	if server.ID == n.self {
		return n.Witness.Status(), nil
	}
	return apiWitness.call(ctx, n.peers, string(server.Address), none{})
}

// Responds reports whether a member answers a call now. It blocks for a few seconds at most.
func (n *Node) Responds(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, 3*briefTimeout)
	defer cancel()
	_, err := n.WitnessOf(ctx, id) // any call without an effect will do
	return err == nil
}

// TryStore makes all hosts test concurrently whether an object store is
// suitable for a witness. The first failure is returned and cancels the other
// tests.
func (n *Node) TryStore(ctx context.Context, at string) error {
	trying, ctx := errgroup.WithContext(ctx)
	for _, s := range n.view.Configuration().Servers {
		if lease.IsStored(s.ID) {
			continue
		}
		trying.Go(func() error {
			err := n.tryStoreOn(ctx, s, at)
			_, m, _ := n.find(string(s.ID))
			if err != nil && pair.IsURL(at) {
				if strings.Contains(err.Error(), "is not the URL of a store") { // the words of all earlier releases
					return hint.New(m.Name+" runs a release of vipd that has no pairs", "upgrade vipd there, and repeat the command")
				}
				return fmt.Errorf("%s cannot be part of such a pair: %w", m.Name, err)
			}
			if _, silent := errors.AsType[*unreachable](err); silent {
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

func (n *Node) tryStoreOn(ctx context.Context, s raft.Server, at string) error {
	if s.ID == n.self {
		return n.handlers.Load().TryStore(ctx, at)
	}
	return n.peers.retryWithoutLeader(ctx, func() error { return apiTryStore.call(ctx, n.peers, string(s.Address), at) })
}

// IsDue reports whether the witness or the pair that a file names has yet to be added: the cluster has never had one, or a
// change of leader has interrupted the forming of this very pair. It may wait for a change of members.
func (w *Witness) IsDue(ctx context.Context, at string) bool {
	n := w.local.cluster
	isUnfinished := func() bool {
		now := n.machine.State().Witness
		return pair.IsVoter(now.ID) && now.URL == at && !n.inConfiguration(raft.ServerID(now.ID))
	}
	if !isUnfinished() {
		return !w.HadOne()
	}
	due := false
	_ = w.membership.change(ctx, func() error { // a pair that ends or changes its mode looks the same for a moment
		due = isUnfinished()
		return nil
	})
	return due
}

// HadOne reports whether the cluster has ever had an object-store witness.
func (w *Witness) HadOne() bool {
	now := w.local.cluster.machine.State().Witness
	return now.ID != "" || now.Removed
}
