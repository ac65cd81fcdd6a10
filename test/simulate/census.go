package simulate

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/services/systemd"
)

// census knows what really runs on each host, in all groups. It never asks an agent.
type census struct {
	mu       sync.Mutex // taken last
	tenures  map[*host]*tenure
	starters map[string]*host       // who has last started each item, and the service of each VIP
	contacts map[[2]*host]time.Time // when a machine last had reason not to answer another, see [world.inspectContacts]
	daemons  map[*host]*vipd        // of each machine, at the last inspection
	troubled time.Time              // when a fault may last have kept a write from the cluster's log
	unfenced bool                   // not all hosts have had fencing for long enough, see [Profile.FencesLater]
}

// tenure is what has happened on a host, in one group, since vipd last started something there.
type tenure struct {
	starter    *process // that has started it, or the one that `vipd restart` has put in its place
	handedOver bool     // the starter has given up its lease in a switchover
	urgent     bool     // it was told not to wait for the stop

	service   bool     // a MASTER hook has begun, and no successful stop hook, operator or power cut has followed
	provides  []string // see [host.provides]
	unstopped bool     // no process has seen the end of all that was started
	stopTried bool     // a hook that had to stop the service has ended

	hasCrashed bool // the service has been seen not to answer, or its MASTER hook has failed

	doubted bool // a gate has opened since the last boot and the last successful stop hook

	failed      time.Time              // when a stop first failed; zero if none has, or nothing runs
	hasFailed   bool                   // a hook or a stop has failed, and may have succeeded since
	wasBlocking bool                   // another daemon has had such a failure in its log
	reported    map[*process]time.Time // when each daemon was first seen to have that failure in its log
	busy        time.Time              // when something was last seen to run, or a stop could not be verified
}

func newCensus() *census {
	return &census{
		tenures: make(map[*host]*tenure), starters: make(map[string]*host),
		contacts: make(map[[2]*host]time.Time), daemons: make(map[*host]*vipd),
	}
}

// of returns the tenure of h. The caller holds c.mu.
func (c *census) of(h *host) *tenure {
	if c.tenures[h] == nil {
		c.tenures[h] = new(tenure)
	}
	return c.tenures[h]
}

// note changes the tenure of h.
func (h *host) note(change func(*tenure)) {
	c := h.world.census
	c.mu.Lock()
	defer c.mu.Unlock()
	change(c.of(h))
}

// tenure returns a copy of the tenure of h.
func (h *host) tenure() (t tenure) {
	h.note(func(own *tenure) { t = *own })
	return t
}

// begin records that a process starts something.
func (t *tenure) begin(p *process) {
	t.starter, t.handedOver, t.urgent, t.unstopped, t.busy = p, false, false, true, time.Now()
	t.hasFailed, t.wasBlocking = false, false
	t.forgetFailure()
}

func (t *tenure) forgetFailure() { t.failed, t.reported = time.Time{}, nil }

func (t *tenure) failStop() { t.failed, t.hasFailed = cmp.Or(t.failed, time.Now()), true }

func (t *tenure) endService() {
	if t.service {
		t.busy = time.Now()
	}
	t.service, t.doubted = false, false
}

// hold records that the gate opens. The holder may start again, and says so in place of any failure.
func (t *tenure) hold() {
	t.forgetFailure()
	t.doubted, t.unstopped = true, true
}

// noteHandOver records that a host begins a switchover. The caller holds world.mu.
func (h *host) noteHandOver(d *vipd) {
	urgent := d.agent != nil && d.agent.State().Orders.Urgent
	h.note(func(t *tenure) {
		if t.starter == d.process {
			t.handedOver, t.urgent = true, urgent
		}
	})
}

// noteStopHook records the end of a hook that had to stop the service. Only the starter knows that its failure matters.
func (d *vipd) noteStopHook(err error) {
	d.host.note(func(t *tenure) {
		if t.stopTried, t.hasFailed = true, t.hasFailed || err != nil; err == nil {
			t.endService()
		} else if t.service && t.starter == d.process {
			t.failStop()
		}
	})
}

// noteAddresses updates the VIPs of a started service, which gets one only behind an open gate. A VIP leaves a group
// without a hook, unless the group leaves the file: then its service keeps all VIPs until it has stopped. The caller
// holds world.mu.
func (h *host) noteAddresses() {
	l, vips, open := h.machine().layout.Load(), h.provides(), h.kernel.isOpen(h.clock.now())
	if l != nil && (!l.has(h.settings.Group) || len(vips) == 0) {
		return
	}
	h.note(func(t *tenure) {
		t.provides = slices.DeleteFunc(slices.Clone(vips), func(a string) bool { return !open && !slices.Contains(t.provides, a) })
	})
	if open {
		h.adoptLeftServices()
	}
}

// adoptLeftServices records that a running service has got the VIP of one that a dead daemon has left on this machine,
// in a group that is no longer in the file. As in [world.judgeRegrouping], it is then the same service. A service that
// a watchdog guards stays with its own group.
func (h *host) adoptLeftServices() {
	own := h.tenure()
	if !own.service || h.machine().world.profile.Watchdog {
		return
	}
	for _, part := range h.machine().parts() {
		left := part.tenure()
		_, same := shared(left.provides, own.provides)
		if same && part.isOrphan() && left.service && left.starter.dead.Load() {
			part.note((*tenure).endService)
		}
	}
}

// runsItem reports whether systemd or the agent has anything left of a unit or OCF resource, with whichever parameters.
func (h *host) runsItem(name string) bool {
	s := h.systemdOf(name).Peek(name)
	return !s.Stopped() || s.Remains != systemd.Remains{} ||
		slices.ContainsFunc(h.agentsOf(name).Running(), func(id string) bool { return strings.HasPrefix(id, name+":") })
}

// otherMachines returns all hosts of the other machines, in all groups.
func (h *host) otherMachines() (all []*host) {
	for _, m := range h.machine().world.hosts {
		if m != h.machine() {
			all = append(all, m.parts()...)
		}
	}
	return all
}

// fences reports whether h has fencing, and can rely on it.
func (h *host) fences() bool {
	c := h.world.census
	c.mu.Lock()
	defer c.mu.Unlock()
	return h.settings.Fences() && !c.unfenced
}

// inspectTenure notes whether anything runs on h, or may run for all that vipd can find out. The caller holds w.mu.
func (w *world) inspectTenure(h *host) {
	d, items := h.daemon, h.runningItem() != ""
	unverified := h.resources.faulty || h.hasFailedStop() || h.units.justTouched() || h.units.stuck ||
		d != nil && d.script.running != "" && d.script.running != fence
	looksAfter := d != nil && d.ready.Load() && d.settings.Load().HasVIP() && d.script.last != "" && d.script.down()
	roams := h.runsItem(roamingUnit) || h.runsItem(roamingResource)
	marked := d != nil && d.ready.Load() && d.agent.State().Clearance.Marked // if it is killed now, nobody knows whether it has started
	h.note(func(t *tenure) {
		if !t.service && !items {
			t.forgetFailure()
			t.unstopped = t.unstopped && !looksAfter
		}
		t.unstopped = t.unstopped || marked
		if t.service || items || roams || unverified || h.kernel.isOpen(h.clock.now()) {
			t.busy = time.Now()
		}
	})
}
