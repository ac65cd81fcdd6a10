package daemon

import (
	"fmt"
	"slices"
	"strings"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/restart"
)

// RestartPlan returns how this binary would run with a valid file.
func RestartPlan(c *config.Config, version string) restart.Plan {
	p := restart.Plan{
		Version: version, Formats: []int{restart.Format}, Address: c.Node.Address, DataDir: c.DataDir, Socket: c.Socket, Detect: c.Detect,
		Layouts: make(map[string]string),
	}
	for _, part := range c.All() {
		p.Layouts[part.Group] = layout(part)
	}
	return p
}

// layout describes what a group has on its holder: VIPs, routes, rules and units. A process can continue a group only
// with the same layout, so the text must not change between releases. It is empty on a witness.
func layout(c *config.Config) string {
	if c.Node.Witness {
		return ""
	}
	var items []string
	for _, a := range c.VIP.Addresses {
		items = append(items, fmt.Sprintf("vip %s %s %s %s", a.Prefix, a.Interface, a.Label, a.Scope))
	}
	for _, r := range c.VIP.Routing.Routes {
		items = append(items, "route "+r.String())
	}
	for _, r := range c.VIP.Routing.Rules {
		items = append(items, "rule "+r.String())
	}
	for _, s := range c.Services {
		items = append(items, "unit "+s.Unit)
		if s.OCF != nil {
			items = append(items, "ocf "+s.OCF.Digest())
		}
	}
	slices.Sort(items)
	return strings.Join(append(items, "."), "\n")
}
