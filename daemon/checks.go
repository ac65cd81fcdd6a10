package daemon

import (
	"context"
	"strconv"
	"strings"
	"sync"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/health"
)

// checkService runs the holder checks and supervises the units for the agent, until ctx ends.
func (g *group) checkService(ctx context.Context, x agent.StartChecks) {
	var supervising sync.WaitGroup
	defer supervising.Wait()
	supervising.Go(func() {
		if g.units.Supervise(ctx) && g.host.cfg.Terminate != nil {
			g.host.cfg.Terminate()
		}
	})
	g.cfg.Monitor.RunHolderChecks(ctx, health.Service(x))
}

// checkEnvironment returns the variables that check scripts have in common with hooks.
func (g *group) checkEnvironment() []string {
	state, hooks := g.agent.State(), g.placed.Load().active.Hooks
	return []string{
		"VIPD_STATE=" + string(state.RoleForChecks()),
		"VIPD_TERM=" + strconv.FormatUint(state.Lease.Term, 10),
		"VIPD_ADDRESSES=" + strings.Join(hooks.Addresses, " "),
		"VIPD_INTERFACE=" + hooks.Interface,
		"VIPD_LEADER=" + g.node.Status().Leader.Name,
	}
}
