package simulate

import (
	"net/netip"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/vip"
)

// weighted is the weight of the weighted check. A failure lowers the priority by more than the
// difference between some of the drawn priorities, and by less than the difference between others.
const weighted = -60

// settings returns the configuration of a host without optional settings.
func (w *world) settings(name, address string) config.Config {
	var relay *vip.RelayConfig
	if w.profile.Relay {
		relay = &vip.RelayConfig{Valid: w.detect}
	}
	var fences []string
	if w.profile.Fenced {
		fences = []string{"fence"}
	}
	return config.Config{
		Node: config.Node{Name: name, Address: netip.MustParseAddrPort(address)},
		VIP: vip.Config{
			Addresses: []vip.Address{{Prefix: netip.MustParsePrefix("42.159.241.126/32"), Interface: "eth0"}}, Relay: relay,
			Announce: true, AnnounceInterval: announceInterval, AnnounceRate: w.announceRate(),
		},
		Detect: w.detect, AllowTwoVoters: w.profile.TwoVoters,
		Hooks: hooks.Config{Notify: []string{"notify"}, Fence: fences, Timeout: hookTimeout},
	}
}

// vary draws a configuration for each host. Settings that should be the same on all members are the
// same.
func (w *world) vary(c *random) {
	var common config.Config
	if c.in(2) {
		common.Hooks.Prepare = []string{"prepare"}
	}
	if c.in(2) {
		common.Hooks.Fence = []string{"fence"}
	}
	common.ReleaseUnwell = c.in(3)
	if c.in(2) {
		common.DrainTime = c.between(w.detect/10, 2*w.detect)
	}
	if c.in(2) {
		common.PreemptDelay = c.between(w.detect/10, 5*w.detect)
	}
	if c.in(3) {
		common.Grace = c.between(w.detect, 20*w.detect)
	}
	preempt := c.in(2)
	for _, h := range w.hosts {
		s := &h.settings
		s.Hooks.Prepare, s.Hooks.Fence = common.Hooks.Prepare, common.Hooks.Fence
		s.ReleaseUnwell, s.DrainTime, s.PreemptDelay, s.Grace = common.ReleaseUnwell, common.DrainTime, common.PreemptDelay, common.Grace
		s.Node.Priority = []int{0, 50, 100, 150, 200}[c.below(5)]
		s.Preempt = preempt && !c.in(4)
	}
	if len(common.Hooks.Fence) == 0 && c.in(4) {
		for _, h := range w.hosts {
			h.settings.Hooks.IgnoreFailure = true
		}
	}
	if last := w.hosts[len(w.hosts)-1]; len(w.hosts) >= 5 && c.in(3) {
		last.settings = w.settings(last.name, last.address)
		last.settings.Node.Witness, last.settings.Hooks.Fence = true, common.Hooks.Fence
	}
}
