package simulate

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/diag"
)

// The tests in the files wiring_*_test.go check how package daemon connects the features.
// `make verify STAGES=mutate` runs them hundreds of times, so each has as few hosts as it can, and waits for events rather than for fixed times.

// rig is a cluster whose first host serves, with a record of the default group's scripts.
type rig struct {
	*world
	t             *testing.T
	vm1, vm2, vm3 *host // nil if there are fewer

	recording sync.Mutex
	events    []hooks.Event

	releases []func() // of the snags
}

// wired runs test in a rig. Each of setUp is applied to each host before it starts.
func wired(t *testing.T, p Profile, test func(r *rig), setUp ...func(*host)) {
	t.Helper()
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		p.Detect = cmp.Or(p.Detect, 2*time.Second)
		r := &rig{world: newWorld(1, p), t: t}
		defer r.end()
		hosts := append(slices.Clone(r.hosts), nil, nil)
		r.vm1, r.vm2, r.vm3 = hosts[0], hosts[1], hosts[2]
		for _, h := range r.hosts {
			h.rewire = r.recordScripts
			for _, f := range setUp {
				f(h)
			}
		}
		if !r.formCluster() {
			t.FailNow()
		}
		done := make(chan struct{})
		defer close(done)
		r.running.Go(func() { r.watch(done) })
		r.within(4*r.detect, "vm1 leads", func() bool { return r.vm1.session().node.Lease().Held })
		if r.vm1.session().settings.Load().HasVIP() {
			r.awaitService(r.vm1)
		}
		test(r)
	})
}

func (r *rig) end() {
	if r.failed() || r.t.Failed() {
		r.t.Errorf("%q\n%s", r.broken, r.timeline)
	}
	for _, release := range r.releases {
		release()
	}
	r.stop()
	time.Sleep(time.Minute) // for the goroutines of the dead daemons
}

func (r *rig) recordScripts(d *vipd, cfg *daemon.Config) {
	cfg.Services.Hooks.RunInstead(func(ctx context.Context, e hooks.Event) error {
		if e.OldHolder == d.host.name {
			r.t.Errorf("%s calls its own fence device", d.host.name)
		}
		r.recording.Lock()
		r.events = append(r.events, e)
		r.recording.Unlock()
		return d.execute(ctx, e)
	})
}

// calls returns the calls of scripts for a state, on all hosts.
func (r *rig) calls(state string) []hooks.Event {
	return r.callsThat(func(e hooks.Event) bool { return e.State == state })
}

func (r *rig) callsThat(match func(hooks.Event) bool) []hooks.Event {
	r.recording.Lock()
	defer r.recording.Unlock()
	return slices.DeleteFunc(slices.Clone(r.events), func(e hooks.Event) bool { return !match(e) })
}

// rewiring returns a set-up that replaces dependencies of the daemon.
func rewiring(change func(*vipd, *daemon.Config)) func(*host) {
	return func(h *host) {
		before := h.rewire
		h.rewire = func(d *vipd, cfg *daemon.Config) {
			before(d, cfg)
			change(d, cfg)
		}
	}
}

// writing returns a set-up that changes the file.
func writing(change func(*config.Config)) func(*host) {
	return func(h *host) { h.rewrites(change) }
}

// laidOut returns a set-up that writes the groups into the file.
func laidOut(l layout, later ...string) func(*host) {
	return func(h *host) {
		if w := h.world; w.vips == nil {
			w.vips, w.plan = newVIPTable(), l
			for _, name := range append(l.groups(), later...) {
				if name != "" {
					w.addGroup(name)
				}
			}
		}
		h.layout.Store(&l)
		for _, part := range h.groups {
			part.settings.Preempt = false
		}
	}
}

var (
	alone     = Profile{Nodes: 1, Units: true}
	twoGroups = laidOut(layout{"": {outside}, "web": {inside}})
)

// within ends the test unless something happens in time.
func (r *rig) within(limit time.Duration, what string, happened func() bool) {
	r.t.Helper()
	for end := time.Now().Add(limit); !happened(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) || r.failed() {
			r.t.Fatalf("not within %s: %s", limit, what)
		}
	}
}

// throughout ends the test unless something stays true for a time.
func (r *rig) throughout(d time.Duration, what string, holds func() bool) {
	r.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if !holds() || r.failed() {
			r.t.Fatalf("not throughout %s: %s", d, what)
		}
	}
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("%v: %s", err, control.ErrorOf(err).Details)
	}
}

// awaitService waits until h serves in its group.
func (r *rig) awaitService(h *host) {
	r.t.Helper()
	r.within(4*r.detect, h.name+" serves", h.isServing)
}

// moveTo begins a switchover, and returns once h has gained the lease. A host that fails may have given it up again by then.
func (r *rig) moveTo(h *host) {
	r.t.Helper()
	d := h.session()
	last := d.agent.State().Release.Term // unlike the lease's term, it does not rise with an election alone
	r.running.Go(func() {
		_, _ = d.operators.Transfer(r.t.Context(), control.Transfer{Node: h.name, Hasty: true}) // it fails if the service waits
	})
	r.within(4*r.detect, h.name+" gains the lease", func() bool { return d.node.Lease().Held || d.agent.State().Release.Term > last })
}

// says returns the diagnostic with a code in the status of h, or the zero value.
func (r *rig) says(h *host, code diag.Code) diag.Diagnostic {
	all := h.status(r.t).Diagnostics
	if i := slices.IndexFunc(all, func(d diag.Diagnostic) bool { return d.Code == code }); i >= 0 {
		return all[i]
	}
	return diag.Diagnostic{}
}

// releasesUnhealthy is a set-up with which a single host stops its service while its check fails.
func releasesUnhealthy(h *host) { h.settings.ReleaseUnwell = true }

// letGo makes the check of the only host fail, and waits until it begins to stop its service.
func (r *rig) letGo() {
	r.t.Helper()
	r.vm1.unhealthy.Store(true)
	r.within(3*time.Second, "vm1 lets go", func() bool { return r.vm1.session().agent.State().Hook.Role != agent.Master })
}

// addHost starts another machine, which is in no cluster.
func (r *rig) addHost(name string, setUp ...func(*host)) *host {
	r.t.Helper()
	h := newHost(r.world, len(r.hosts))
	h.name, h.settings.Node.Name, h.rewire = name, name, r.recordScripts
	for _, f := range setUp {
		f(h)
	}
	r.mu.Lock()
	r.hosts = append(r.hosts, h)
	r.mu.Unlock()
	h.boot()
	r.within(time.Second, name+" starts", func() bool { return h.session() != nil })
	return h
}

// returnToRival switches all hosts off, lets another machine take the VIPs, and starts some hosts again.
func (r *rig) returnToRival(hosts ...*host) {
	for _, h := range r.hosts {
		h.retire()
	}
	r.setRival(true)
	for _, h := range hosts {
		h.reinstate()
	}
	time.Sleep(3 * r.detect)
}

// failGroup makes a named group fail on a host, until that is healed.
func (r *rig) failGroup(h *host) {
	r.t.Helper()
	h.staysFailed.Store(true)
	h.failGroup()
	r.within(2*r.detect, "the group fails", func() bool { return h.session() == nil })
}

// interruptLease switches vm2 off until vm1 has lost its lease in a pair. vm1 then regains one, in a later term.
func (r *rig) interruptLease() {
	r.t.Helper()
	node := r.vm1.session().node
	term := node.Lease().Term
	r.vm2.retire()
	time.Sleep(3 * r.detect)
	r.vm2.reinstate()
	r.within(4*r.detect, "vm1 has a lease again", func() bool { l := node.Lease(); return l.Held && l.Term > term })
}

// abandon ends the daemon of h for good, and leaves its service running.
func (h *host) abandon() {
	h.world.mu.Lock()
	h.down = true
	h.world.mu.Unlock()
	h.world.daemonOf(h).kill("is killed for good", false)
}

// holding returns the leader's report, as h gets it.
func (r *rig) holding(h *host) cluster.Holding {
	r.t.Helper()
	s := h.session().node.Ask(r.t.Context())
	if s.Holding == nil {
		r.t.Fatalf("%s gets no report of a leader", h.name)
	}
	return *s.Holding
}
