package daemon

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/daemon/restart"
)

// This file keeps the disk out of `vipd restart`. One flush of a slow disk outlasts a lease, so all writes come before the
// groups are suspended or after they have their leases again.

// flushTimeout is how long a restart waits for the writes that have begun.
const flushTimeout = 10 * time.Second

// prepareElections blocks until the new process can win the groups that this host holds without a write.
func prepareElections(ctx context.Context, groups []*group, plan restart.Plan) error {
	var preparing errgroup.Group
	for _, g := range groups {
		preparing.Go(func() error { return g.node.PrepareRestart(ctx, plan.Reservations) })
	}
	err := preparing.Wait()
	if errors.Is(err, cluster.ErrNoLeader) { // the lease has ended meanwhile
		return busyError{err}
	}
	return err
}

// suspendWrites waits for the writes that have begun, and allows no others until resume is called, also after an error.
func (h *host) suspendWrites(ctx context.Context, groups []*group) (resume func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	resumes := make([]func(), len(groups))
	var suspending errgroup.Group
	for i, g := range groups {
		suspending.Go(func() (err error) {
			resumes[i], err = g.node.SuspendWrites(ctx)
			return err
		})
	}
	var probes []func()
	for _, p := range h.probes {
		if p.Timer != nil {
			probes = append(probes, p.Timer.Suspend(ctx))
		}
	}
	if err = suspending.Wait(); err != nil { // the next attempt is refused if the disk goes on hanging
		err = busyError{err}
	}
	return func() {
		for _, resume := range slices.Concat(resumes, probes) {
			resume()
		}
	}, err
}
