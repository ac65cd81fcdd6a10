package simulate

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/vipd/vipd/election/lease"
)

// vipTable checks the gates of all groups, for each VIP. The caller of a method holds the lock of the
// host's world. The methods of a nil table do nothing.
type vipTable struct {
	mu    sync.Mutex // taken last
	gates map[*host]gate
}

// gate is a copy of the gate in one host's kernel, for one group.
type gate struct {
	deadline lease.Instant
	vips     []string
}

func newVIPTable() *vipTable { return &vipTable{gates: make(map[*host]gate)} }

// gateChanged checks that no VIP is behind two open gates.
func (t *vipTable) gateChanged(h *host) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !h.kernel.isOpen(h.clock.now()) {
		delete(t.gates, h)
		return
	}
	if _, was := t.gates[h]; !was && len(h.kernel.gated) > 0 {
		h.world.upheld(invOneGatePerVIP)
	}
	t.gates[h] = gate{h.kernel.deadline, h.kernel.gated}
	for other, g := range t.gates {
		if a, both := shared(g.vips, h.kernel.gated); both && other != h && other.clock.now() < g.deadline && !h.world.overlap {
			h.world.overlap = h.world.judgeLocked(invOneGatePerVIP, false).unless(exSplitPair, h.world.pairing.isSplit()).
				orFail("two gates are open around %s: %s, and %s", a, h.label(), other.label())
		}
	}
}

// shared returns an item of both lists.
func shared(a, b []string) (item string, found bool) {
	if i := slices.IndexFunc(a, func(item string) bool { return slices.Contains(b, item) }); i >= 0 {
		return a[i], true
	}
	return "", false
}

// label names a host and its group.
func (h *host) label() string {
	return fmt.Sprintf("%s in group %s", h.name, cmp.Or(h.settings.Group, "default"))
}

// serves reports whether clients reach a started service at a VIP on this host, in this group.
func (h *host) serves(address string) bool {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	k, d, now := &h.kernel, h.daemon, h.clock.now()
	return d != nil && d.script.up && k.isOpen(now) && k.has(now) && slices.Contains(h.provides(), address)
}
