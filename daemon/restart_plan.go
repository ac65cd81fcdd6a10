package daemon

import (
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/daemon/internal/conf"
	"github.com/vipd/vipd/internal/restart"
)

// RestartPlan returns how this binary would run with a valid file.
func RestartPlan(c *config.Config, version string) restart.Plan {
	p := restart.Plan{
		Version: version, Formats: []int{restart.Format}, Address: c.Node.Address, DataDir: c.DataDir, Socket: c.Socket, Detect: c.Detect,
		Layouts: make(map[string]string),
	}
	for _, part := range c.All() {
		p.Layouts[part.Group] = conf.Layout(part)
	}
	return p
}
