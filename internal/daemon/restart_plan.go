package daemon

import (
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/restart"
	"github.com/vipd/vipd/internal/hint"
)

// RestartPlan returns how this binary would run with a valid file, which has been compared with the host.
func RestartPlan(c *config.Config, version string) restart.Plan {
	p := restart.Plan{
		Version: version, Formats: []int{restart.Format}, Address: c.Node.Address, DataDir: c.DataDir, Socket: c.Socket, Detect: c.Detect,
		Reservations: true, Layouts: make(map[string]string),
	}
	// The running daemon may hold with such storage, and its successor would stop the service.
	p.Refusal = hint.Text(c.UnfencedStorage())
	for _, part := range c.All() {
		p.Layouts[part.Group] = config.RestartLayout(part)
	}
	return p
}
