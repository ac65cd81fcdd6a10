package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/wait"
)

// A member of a release up to 0.4.0 does not read the record of the dirty hosts. This file tells it of a failed stop
// in the ways that it knows, and reads its own reports.

// unstoppedRetry is the pause between two attempts, and between two checks of the grants.
const unstoppedRetry = 50 * time.Millisecond

// recordTimeout limits the wait for the member's record.
const recordTimeout = 10 * time.Second

// ReportCondition gives the election the condition with which a new agent begins. The agent reports only changes, so
// without this call a host would stay ineligible after `vipd restart`. A failed stop of an OCF resource is repeated,
// since the report would otherwise erase it.
func (g *Group) ReportCondition() {
	c := g.Agent.State().Told
	c.StopFailure = cmp.Or(dirty.Tagged(g.Units.Items()), c.StopFailure)
	g.Node.Reporter.SetCondition(c)
}

// awaitRecordedFailure waits until this member's record has the failed stop of an OCF resource, if there is one.
func (g *Group) awaitRecordedFailure(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	for dirty.Tagged(g.Units.Items()) != "" && dirty.Untag(g.Node.RecordedStopFailure()) == "" && wait.Sleep(ctx, unstoppedRetry/2) {
	}
}

// fetchUnstopped asks a member for the OCF resources in its readiness report.
func (h *Host) fetchUnstopped(ctx context.Context, id string) (map[string]dirty.Unstopped, error) {
	parts, err := h.Fetch(ctx, id)
	groups := make(map[string]dirty.Unstopped)
	for name, part := range parts {
		groups[name] = part.Resources
	}
	return groups, err
}

// RequestFencing enters this host as an unreleased holder in the groups that replace g in file, if g's service may still
// run. Their logs know nothing of the holders under the old name. The caller has yet to give up g's claim, and a new
// holder asks whom to fence only once it has the grant.
func (g *Group) RequestFencing(ctx context.Context, file *config.Config, mayRun bool) (err error) {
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
func (h *Host) requestFencingIn(ctx context.Context, name string) error {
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
