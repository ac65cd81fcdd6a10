package thirdvote

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/wait"
)

// This file makes a new cluster of two hosts a pair, unless a command or the leader's file chooses something else.

// thirdVoterDelay is how long two hosts wait for a third voter before they become a pair. Hosts that join at the same
// time or from a script so form no pair that they would have to end at once.
const thirdVoterDelay = 2 * time.Second

// ExpectsDefaultPair reports whether the cluster will become a pair by itself, judged by this host's file.
func (w *Provider) ExpectsDefaultPair() bool {
	file := w.Settings()
	return file.Witness.URL == "" && !file.AllowTwoVoters && w.Node.Roster.IsDefaultPairDue()
}

// FormDefaultPair forms that pair whenever it is due and this host leads, until ctx is done.
func (w *Provider) FormDefaultPair(ctx context.Context) error {
	isDue := func() bool { return w.Node.Leading() && w.ExpectsDefaultPair() }
	for ctx.Err() == nil {
		changed := w.Node.NextChange()
		if !isDue() {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		// The delay begins at the end of the second host's join, since a script starts the third only then.
		if w.Node.Membership.AwaitChanges(ctx) != nil || !wait.Sleep(ctx, thirdVoterDelay) || !isDue() {
			continue
		}
		if err := w.addDefaultPair(ctx); err != nil { // the status warns of the missing vote meanwhile
			w.Log.Debug("the two hosts are no pair yet", zap.Error(err))
		}
	}
	return nil
}

// addDefaultPair first asks the other host, which may be down.
func (w *Provider) addDefaultPair(ctx context.Context) error {
	if err := w.Node.Witness.TryStore(ctx, pair.Default.URL()); err != nil {
		return err
	}
	return w.Node.Roster.AddDefaultPair(ctx)
}
