package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/daemon/internal/poll"
	"github.com/vipd/vipd/election"
)

// A renamed group has a new log, which knows nothing of the holders under the old name. So a host that has
// failed to stop the service enters itself there as a host to fence, before it gives up its claim. The new
// holder asks whom to fence only after it has the grant, and so after that entry.

// unstoppedRetry is the pause between two attempts, and between two checks of the grants.
const unstoppedRetry = 50 * time.Millisecond

// requestFencing tells the groups that replace g in file to fence this host, if g's service may still run.
// The caller has yet to give up g's claim.
func (g *group) requestFencing(ctx context.Context, file *config.Config) (err error) {
	if !g.hooks.mayRun() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second+4*file.Detect) // the new group may have to elect
	defer cancel()
	for _, part := range file.All() {
		inherits := len(except(addressStrings(part), *g.claims.own.Load())) < len(part.VIP.Addresses)
		if inherits && part.Group != g.name && part.Fences() && !g.host.node.Established(part.Group) {
			err = errors.Join(err, g.host.requestFencingIn(ctx, part.Group))
		}
	}
	return err
}

// requestFencingIn repeats the request to one group, which may be restarting, until ctx ends.
func (h *host) requestFencingIn(ctx context.Context, name string) error {
	for err := errors.New("the group does not run"); ; {
		groups := h.all()
		if i := slices.IndexFunc(groups, func(g *group) bool { return g.name == name }); i >= 0 {
			attempt, cancel := context.WithTimeout(ctx, time.Second)
			err = groups[i].node.RequestFencing(attempt)
			cancel()
		}
		if err == nil {
			return nil
		}
		if !poll.Sleep(ctx, unstoppedRetry) {
			return fmt.Errorf("the group that takes over the VIPs may not fence this host: %w", err)
		}
	}
}

// grantedHolders delays the query for hosts to fence until the VIPs are
// granted and no other machine serves them.
type grantedHolders struct {
	agent.Holders
	guard   *grantGuard
	vacancy *vacancyGuard
}

// Claim implements [agent.Holders].
func (h grantedHolders) Claim(ctx context.Context) (election.Claim, error) {
	for h.guard.check() != nil || h.vacancy.await() != nil {
		if !poll.Sleep(ctx, unstoppedRetry) {
			return election.Claim{}, context.Cause(ctx)
		}
	}
	return h.Holders.Claim(ctx)
}
