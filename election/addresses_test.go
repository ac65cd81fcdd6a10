package election

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
)

// A host whose file has other floating addresses would take the right addresses away from
// everybody.
func TestWhoWouldBindOtherAddressesIsNamedByAllAndSucceedsLast(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 4, defaultDetect, func(h *host) {
			h.cfg.Addresses = map[string][]string{
				"vm1": {"10.0.0.5/24", "10.0.0.4/24"},
				"vm2": {"10.0.0.6/24"},
				"vm3": nil, // a member without addresses
				"vm4": {"10.0.0.4/24", "10.0.0.5/24"},
			}[h.cfg.Name]
		})
		hosts[1].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready, Priority: 200, Preempt: true})
		const why = "it would bind 10.0.0.6/24, and vm1 binds 10.0.0.4/24, 10.0.0.5/24: vip.addresses differ in their files"
		named := func() bool {
			for _, h := range hosts {
				for i, m := range h.node.StatusOfAll(t.Context()).Members {
					if !m.Voter || m.Healthy == (i == 1) || i == 1 && (m.Reason != why || m.Priority != 200) {
						return false
					}
				}
			}
			return true
		}
		await(t, "all name vm2, and nobody else", named)
		if _, err := hosts[0].node.Mover.Successor(t.Context(), "vm2", lease.Ready); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("a transfer to vm2: %v", err)
		}
		if m, err := hosts[0].node.Mover.Successor(t.Context(), "", lease.Ready); err != nil || m.Name != "vm3" {
			t.Errorf("%s would take over: %v", m.Name, err)
		}
		if why := hosts[1].node.Preferred(); why != "" {
			t.Errorf("vm2 wants to preempt: %s", why)
		}
		repaired := hosts[1].cfg.Settings
		repaired.Addresses = hosts[0].cfg.Addresses
		hosts[1].node.Set(repaired)
		await(t, "vm2 has the right addresses", func() bool { return hosts[0].node.Status().Members[1].Healthy })
		hosts[1].node.Set(hosts[1].cfg.Settings)
		await(t, "vm2 has other addresses again", named)
		w.isolate(hosts[0].cfg.Address.String(), true)
		await(t, "another holds", func() bool { return holder(hosts[1:]) != nil })
		if now := holder(hosts[1:]); now == hosts[1] {
			t.Error("vm2 was elected, though others were there")
		}
		haltAll(t, hosts)
	})
}
