package simulate

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/internal/services/systemd/systemdtest"
)

// With [Profile.Roaming], one more item belongs to whichever group has the lowest VIP. So it keeps its name when that
// group is renamed, and moves to another group with the VIP.

// The names of that item, without and with [Profile.OCF].
const (
	roamingUnit     = "shared.mount"
	roamingResource = "shared-disk"
)

// roaming is the state of that item on one machine, which all its groups see.
type roaming struct {
	systemd systemdtest.Host
	agents  ocftest.Host
	starter atomic.Pointer[host] // the group that has last started it; nil if none has
}

func isRoaming(name string) bool { return name == roamingUnit || name == roamingResource }

func (h *host) systemdOf(name string) *systemdtest.Host {
	if isRoaming(name) {
		return &h.machine().roaming.systemd
	}
	return &h.units.systemd
}

func (h *host) agentsOf(name string) *ocftest.Host {
	if isRoaming(name) {
		return &h.machine().roaming.agents
	}
	return &h.resources.agents
}

// starterOf returns the group on the machine of h that is responsible for an item of h.
func (h *host) starterOf(name string) *host {
	if isRoaming(name) {
		return cmp.Or(h.machine().roaming.starter.Load(), h)
	}
	return h
}

// stopRoaming ends the item by hand, if the group of h has started it.
func (h *host) stopRoaming() {
	c, item := h.world.census, &h.machine().roaming
	c.mu.Lock()
	started := c.starters[roamingUnit] == h || c.starters[roamingResource] == h
	c.mu.Unlock()
	if !started {
		return
	}
	item.systemd.PowerOff()
	for _, id := range item.agents.Running() {
		item.agents.Set(id, false)
	}
}

// roamingItem returns the item as the files list it.
func (w *world) roamingItem() config.Service {
	if !w.profile.OCF {
		return services.Default(roamingUnit)
	}
	return services.Of(&ocf.Resource{
		Name: roamingResource, Provider: "test", Type: "Disk", Params: map[string]string{"dir": "/shared"},
		Timing: ocf.Timing{Interval: max(ocftest.Interval, w.detect/4)},
	})
}

// roamsTo returns the group that has the item.
func (l layout) roamsTo() string {
	return slices.MinFunc(l.groups(), func(a, b string) int { return cmp.Compare(slices.Min(l[a]), slices.Min(l[b])) })
}

// State implements [services.Systemd].
func (c unitCalls) State(ctx context.Context, unit string) (systemd.State, error) {
	return c.vipd.host.systemdOf(unit).State(ctx, unit)
}

// Watch implements [services.Systemd].
func (c unitCalls) Watch(ctx context.Context, unit string, report func(systemd.State, error)) {
	c.vipd.host.systemdOf(unit).Watch(ctx, unit, report)
}
