package supervisor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/wait"
)

// This file has a host fenced that may still run the service of a group which another has replaced.

// unstoppedRetry is the pause between two attempts, and between two checks of the grants.
const unstoppedRetry = 50 * time.Millisecond

// RequestFencing enters this host as an unreleased holder in the groups that replace g in file, if g's service may still
// run. Their logs know nothing of the holders under the old name. The caller has yet to give up g's claim, and a new
// holder asks whom to fence only once it has the grant.
func (g *Supervisor) RequestFencing(ctx context.Context, file *config.Config, mayRun bool) (err error) {
	if !mayRun {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second+4*file.Detect) // the new group may have to elect
	defer cancel()
	for _, part := range file.All() {
		inherits := len(config.Except(config.VIPAddresses(part), g.Claimed())) < len(part.VIP.Addresses)
		if inherits && part.Group != g.Name && part.Fences() && !g.Host.Cluster.Claims.Established(part.Group) {
			err = errors.Join(err, g.Host.requestFencingIn(ctx, part.Group))
		}
	}
	return err
}

// requestFencingIn repeats the request to one group, which may be restarting, until ctx ends.
func (h *Shared) requestFencingIn(ctx context.Context, name string) error {
	err := errors.New("the group does not run")
	for {
		if node := h.NodeOf(name); node != nil {
			attempt, cancel := context.WithTimeout(ctx, time.Second)
			err = node.Holders.RequestFencing(attempt)
			cancel()
		}
		if err == nil {
			return nil
		}
		if !wait.Sleep(ctx, unstoppedRetry) {
			return fmt.Errorf("the group that takes over the VIPs may not fence this host: %w", err)
		}
	}
}
