package doctor

import (
	"context"

	"github.com/vipd/vipd/cmd/vipd/internal/margin"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/hint"
)

// ShortWatchdog returns a warning if the file allows the service more time to end than its watchdog does.
func ShortWatchdog(c *config.Config) error { return margin.InFile(c) }

// shortWatchdogs returns that warning for each group, with the advice of this host's OCF agents.
func (h *Host) shortWatchdogs(ctx context.Context) (found []Finding) {
	for _, group := range h.cfg.All() {
		if err := margin.WithAgents(ctx, group, h.cfg.AgentHost(group.Group)); err != nil {
			const why = "a slow start or stop would end in a reset"
			found = append(found, Finding{What: err.Error(), Why: why, Remedy: hint.Of(err)})
		}
	}
	return found
}
