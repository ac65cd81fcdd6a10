package simulate

import (
	"encoding/json"
	"maps"
	"time"
)

// Restores returns a profile in which an operator backs hosts up and restores them, and serves the VIPs elsewhere during an
// outage: three hosts, a pair, or two hosts with a witness in a store.
func Restores(seed uint64) Profile {
	p := narrow(Profile{Every: 2, Weight: map[string]int{"partition": 4, "one-way cut": 2, "process killed": 2, "power lost": 1, "transfer": 3}})
	switch c := newRandom(seed, 3); c.below(5) {
	case 0:
		p.Nodes = 2
	case 1:
		p.Nodes, p.Stored, p.TwoVoters = 2, true, false
	}
	p.Groups, p.Relay, p.Rounds, p.Fenced = seed/16%2 == 0, true, 2, newRandom(seed, 21).in(2)
	maps.Copy(p.Weight, map[string]int{"restored": 4, "rolled back": 3, "rival": 1})
	if p.Stored {
		p.Weight["restored without witness"] = 6
	}
	return p
}

// backup is a copy of the disks of a host, in the order of [host.parts].
type backup []*data

// inspectDisk lets look read the disk of h, while its daemon writes nothing.
func (h *host) inspectDisk(look func(*data)) {
	if d := h.world.daemonOf(h); d != nil {
		d.handle.mu.Lock()
		defer d.handle.mu.Unlock()
	}
	look(h.disk.contents())
}

// backUp takes a snapshot of a running host.
func (h *host) backUp() (b backup) {
	for _, part := range h.parts() {
		b = append(b, part.disk.contents())
		if d := part.world.daemonOf(part); d != nil {
			d.handle.mu.Lock()
			defer d.handle.mu.Unlock() //nolint:gocritic // until all disks are copied
		}
	}
	for i := range b {
		b[i] = b[i].clone()
	}
	return b
}

// restore replaces the disks of a host that is switched off.
func (h *host) restore(b backup) {
	h.world.timeline.add(h.name, "is restored from a backup")
	for i, part := range h.parts() {
		part.disk.mu.Lock()
		part.disk.data = b[i].clone()
		part.disk.mu.Unlock()
	}
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	h.world.restored = true
	if h.world.pairing == nil {
		return
	}
	for i, part := range h.parts() {
		part.world.ledger.noteRestored(h.peer().parts()[i], b[i].numbers["CurrentTerm"])
	}
}

// knowsBetter reports whether a host with the disks b can tell that old is not a host's latest state.
func (b backup) knowsBetter(old backup) bool {
	type mark struct{ N uint64 }
	var id struct{ ID string }
	var ours, theirs struct {
		Own   struct{ Runs []mark }
		Peers map[string]mark
	}
	_ = json.Unmarshal(old[0].values[keyIdentity], &id)
	_ = json.Unmarshal(old[0].values["vipd/marks"], &theirs) // there may be none yet
	_ = json.Unmarshal(b[0].values["vipd/marks"], &ours)
	runs := append([]mark{{}}, theirs.Own.Runs...)
	return ours.Peers[id.ID].N > runs[len(runs)-1].N
}

// restoreHosts backs up one or two hosts in turn, lets the cluster go on, and restores them. It gives up
// unless each restore can be detected. The other hosts are often cut off from each other, or off.
func restoreHosts(n *nemesis) {
	if n.rotated {
		return
	}
	hosts := n.others(nil)
	count := 1 + n.rng.below(len(hosts)-1)
	var backups []backup
	for _, h := range hosts[:count] {
		backups = append(backups, h.backUp())
		n.victim("transfer").transfer()
		time.Sleep(3*time.Second + n.span())
	}
	last := hosts[len(hosts)-1]
	for i, old := range backups {
		for j, h := range hosts[i+1:] {
			if j += i + 1; j < count && !backups[j].knowsBetter(old) || j >= count && !h.backUp().knowsBetter(old) {
				return
			}
		}
	}
	if count == 1 && len(hosts) > 2 && n.rng.in(2) { // the only other host with the last entries fails
		n.powerOff(last)
		n.victim("transfer").transfer()
		time.Sleep(3 * n.detect)
		n.crash(hosts[1], "loses its power", true, func() {})
	} else if count == 2 && !n.hasAllEntries(last) {
		return
	}
	for i, old := range backups {
		n.powerOff(hosts[i])
		hosts[i].restore(old)
	}
	time.Sleep(n.times(2) + n.span()) // a leader that has lost its quorum steps down meanwhile
	n.powerOnAll()
	time.Sleep(n.span())
}

// powerOnAll undoes [world.powerOff].
func (w *world) powerOnAll() {
	for _, h := range w.hosts {
		w.powerOn(h)
	}
}

func (w *world) powerOn(h *host) {
	w.mu.Lock()
	h.retired = false
	w.mu.Unlock()
	h.boot()
}

// hasAllEntries reports whether no other host has a longer log than h, in any group.
func (w *world) hasAllEntries(h *host) bool {
	own := h.backUp()
	for _, other := range w.hosts {
		for i, d := range other.backUp() {
			if d.high > own[i].high || d.logs[d.high].Term > own[i].logs[own[i].high].Term {
				return false
			}
		}
	}
	return true
}
