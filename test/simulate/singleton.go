package simulate

import (
	"slices"
	"time"
)

// noAddress stands for vip.addresses: none in a layout. All such groups run the same service.
const noAddress = "none"

// singletonNames are the two names of the group without an address.
var singletonNames = []string{"cron", "jobs"}

// renameSingleton adds a group without an address to a healthy cluster, and renames it on one host after the
// other. If the first reload is refused, the operator removes the group everywhere before adding the new one.
func (n *nemesis) renameSingleton() {
	base := n.plan
	named := func(name string) layout { return base.with(name, noAddress) }
	deploy := func(l layout) {
		if n.plan = l; !n.failed() {
			n.converge()
		}
	}
	if deploy(named(singletonNames[0])); n.failed() {
		return
	}
	hosts := n.others(nil)
	slices.SortStableFunc(hosts, func(a, b *host) int { return a.countServed(n.plan) - b.countServed(n.plan) })
	for _, h := range hosts {
		if h.deploy(named(singletonNames[1]), nil, nil) != nil {
			deploy(base)
			break
		}
		time.Sleep(n.recoveryTime() / 2)
	}
	deploy(named(singletonNames[1]))
}

// provides returns what the service of h in this group stands for: its VIPs, or noAddress. The caller holds
// world.mu.
func (h *host) provides() []string {
	if slices.Contains(singletonNames, h.settings.Group) {
		return []string{noAddress}
	}
	return h.kernel.gated
}
