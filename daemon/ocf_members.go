package daemon

import (
	"context"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/ocf"
)

// A holder asks only members for their resources, and the record of a failed stop goes with its member. So a member
// whose resource may still run must stay, or the next holder would start that resource a second time.

// checkStoppedHere returns an error if this host must not leave.
func (h *host) checkStoppedHere() error {
	for _, g := range h.all() {
		if failure := ocf.Failure(g.guard.set.Unstopped()); failure != "" {
			return diag.ResourceKeepsMember(h.cfg.settings().Node.Name, g.name, failure)
		}
	}
	return nil
}

// checkStoppedOn returns an error if the member who, a name or ID, must not be removed. It asks each group's leader.
func (h *host) checkStoppedOn(ctx context.Context, who string) error {
	var asking errgroup.Group
	for _, g := range h.all() {
		asking.Go(func() error {
			for _, m := range g.node.StatusOfAll(ctx).Members {
				if failure, failed := strings.CutPrefix(m.StopFailure, resourceTag); failed && (m.Name == who || m.ID == who) {
					return diag.ResourceKeepsMember(m.Name, g.name, failure)
				}
			}
			return nil
		})
	}
	return asking.Wait()
}
