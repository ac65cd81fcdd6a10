package simulate

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/vipd/vipd/election/lease"
)

// vipTable checks the invariants that span groups, for each VIP. The caller of a method holds the lock of the
// host's world. The methods of a nil table do nothing.
type vipTable struct {
	mu       sync.Mutex // taken last
	gates    map[*host]gate
	services map[*host]startedService
	groups   map[string]*world // that last started the service of each VIP
}

// gate is a copy of the gate in one host's kernel, for one group.
type gate struct {
	deadline lease.Instant
	vips     []string
}

// startedService is a service from the start of its MASTER hook to the end of the hook that stops it.
type startedService struct {
	process *process
	vips    []string
}

func newVIPTable() *vipTable {
	return &vipTable{gates: make(map[*host]gate), services: make(map[*host]startedService), groups: make(map[string]*world)}
}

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
			h.world.overlap = h.world.judgeLocked(invOneGatePerVIP, false).orFail("two gates are open around %s: %s, and %s", a, h.label(), other.label())
		}
	}
}

// serviceStarts checks that no other group has yet to stop a service on one of the VIPs. Behind a closed gate
// the hook comes late, and the VIPs may have changed since.
func (t *vipTable) serviceStarts(d *vipd) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	h := d.host
	t.services[h] = startedService{d.process, h.provides()}
	if !h.kernel.isOpen(h.clock.now()) {
		return
	}
	invariant := invOldGroupStops
	if slices.Contains(h.provides(), noAddress) {
		invariant = invSingletonRunsOnce
	}
	moved := false
	for _, a := range h.provides() {
		moved = moved || t.groups[a] != nil && t.groups[a] != h.world
		t.groups[a] = h.world
	}
	for other, s := range t.services {
		if a, both := shared(s.vips, h.provides()); both && other.world != h.world {
			moved = false
			h.world.judgeLocked(invariant, false).unless(exRenamedGroup, s.process.dead.Load()).
				orFail("%s starts the service of %s before %s has stopped it", h.label(), a, other.label())
			delete(t.services, other) // judge it only once
		}
	}
	if moved {
		h.world.upheld(invariant)
	}
}

// serviceStopped is called at the end of a hook that stops the service, even if the hook has failed.
func (t *vipTable) serviceStopped(h *host) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.services, h)
}

// addressesChanged updates the VIPs of a started service. A VIP leaves a group without a hook, unless the
// group leaves the file: then its service keeps all VIPs until it has stopped.
func (t *vipTable) addressesChanged(h *host) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if s, started := t.services[h]; started && cmp.Or(h.parent, h).layout.Load().has(h.settings.Group) {
		t.services[h] = startedService{s.process, h.provides()}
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
