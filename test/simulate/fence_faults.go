package simulate

import (
	"maps"
	"slices"
	"time"
)

// Fencing returns a profile for the rule of the service: three hosts with fencing and items, of which a fenced one stays
// off until an operator repairs it.
func Fencing(seed uint64) Profile {
	c := newRandom(seed, 3)
	p := Profile{
		Nodes: 3, Fenced: true, StaysOff: true, Staged: true, Restarts: true, Rounds: 4, Faults: 30, Every: 1 + 3*c.unit(),
		Detect: c.between(time.Second, 10*time.Second).Round(time.Millisecond),
		Groups: c.in(2), VIPAfter: c.in(3), FencesLater: c.in(4),
		Weight: map[string]int{
			"partition": 5, "all apart": 3, "one-way cut": 2, "bridge": 1, "slow link": 1, "connections reset": 1,
			"process killed": 3, "power lost": 3, "all lose their power": 1, "stopped in good order": 2, "process stopped": 2, "goroutines held up": 2,
			"slow disk": 1, "service unhealthy": 2, "hook fails": 3, "hook slow": 2, "transfer": 6, "pause": 1, "reload": 2,
			"fence hook": 1, "fenced host repaired": 4, "hooks removed": 2, "failed item confirmed": 2,
		},
	}
	if p = p.withUnits("unit started", "unit dies", "unit does not stop"); c.in(2) {
		p = p.withResources()
	}
	p = p.withFenceFaults().withAgent(seed)
	if p.Agent && !p.KeepsHook && seed%2 == 1 {
		return p.withSlowDevices()
	}
	return p
}

// withFenceFaults returns p with the faults that only another member or an operator can overcome.
func (p Profile) withFenceFaults() Profile {
	maps.Copy(p.Weight, map[string]int{"fence devices unreachable": 2, "host dies with its device": 1, "hint followed": 3})
	return p
}

// cutOffFromDevices keeps one host from reaching any fence device.
func cutOffFromDevices(n *nemesis) {
	h, d := n.host(), n.commandSpan()
	n.timeline.add(h.name, "reaches no fence device for %s", d)
	h.scripts.device.cutOff.Store(true)
	n.later(d, func() { h.scripts.device.cutOff.Store(false) })
}

// dieWithDevice cuts the power of a host and of its fence device.
func dieWithDevice(n *nemesis) {
	h, d := n.host(), n.commandSpan()
	n.timeline.add(h.name, "its fence device has no power for %s", d)
	h.scripts.device.dead.Store(true)
	h.retire()
	n.later(d, func() {
		h.scripts.device.dead.Store(false)
		h.reinstate()
	})
}

// repairFenced switches the fenced hosts on, and again those that a late request then switches off.
func (w *world) repairFenced() {
	w.switchFencedOn()
	for w.hasAcceptedFences() {
		time.Sleep(w.detect)
		w.switchFencedOn()
	}
}

func (w *world) switchFencedOn() {
	for _, h := range w.hosts {
		w.mu.Lock()
		was := h.fenced
		h.fenced = false
		w.mu.Unlock()
		if was {
			w.timeline.add(h.name, "operator: switches it on")
			h.boot()
		}
	}
}

func (w *world) fencedHosts() []*host {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return !h.fenced })
}

// checkTwoOfThree is called after the last fault, while the fenced hosts are still off. If there is none, one host fails.
// The other two must serve all groups, without an operator.
func (n *nemesis) checkTwoOfThree() {
	if len(n.fencedHosts()) == 0 && n.awaitAllServed() && !n.awaitAcceptedFences() {
		lost := n.host()
		lost.retire()
		defer lost.reinstate()
	}
	served := n.awaitAllServed()
	n.judge(invTwoOfThreeServe, served).orFail("two hosts are healthy, and a group is not served; %d are fenced", len(n.fencedHosts()))
	n.repairFenced()
}

// awaitAcceptedFences lets the devices carry out what they have accepted, which nobody can revoke, and reports whether
// a host is then fenced.
func (w *world) awaitAcceptedFences() bool {
	for w.hasAcceptedFences() {
		time.Sleep(w.detect)
	}
	return len(w.fencedHosts()) > 0
}

func (w *world) hasAcceptedFences() bool {
	return slices.ContainsFunc(w.hosts, func(h *host) bool { return h.scripts.device.accepted.isBusy() })
}

// proofTime is how long a holder may wait for a host that is returning, then mute, and then being fenced.
const proofTime = 30*time.Second + 2*hookTimeout

// awaitAllServed reports whether each group gets a holder with a started service in time. It waits out any back-off.
func (w *world) awaitAllServed() bool {
	bound := w.recoveryTime() + proofTime + time.Minute // the longest pause between two attempts of a stop
	for _, g := range append([]*world{w}, w.groups...) {
		for began := time.Now(); g.serving(true) == nil; time.Sleep(w.detect / 4) {
			if w.failed() || time.Since(began) > bound+g.leastBackoff() {
				return w.failed()
			}
		}
	}
	return true
}

// addFencing reloads all hosts of a healthy cluster with fencing, after the operator has stopped what earlier faults
// have left on the standbys.
func (n *nemesis) addFencing() {
	for _, h := range n.others(nil) {
		for _, part := range h.parts() {
			if d := part.world.serving(false); d == nil || d.host != part {
				part.stopByHand()
			}
		}
		h.lacksFencing.Store(false)
		for !h.editFencing(func(*bmc) {}) && !n.failed() {
			time.Sleep(n.detect)
		}
	}
	time.Sleep(time.Second + n.detect)
	n.census.mu.Lock()
	defer n.census.mu.Unlock()
	n.census.unfenced = false
}
