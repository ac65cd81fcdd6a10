package simulate

import (
	"slices"
	"time"

	"github.com/vipd/vipd/election/pair"
)

// This file makes disks, processors and links slow for a whole round, each by a factor of its own. The other profiles
// judge a cluster after its faults have ended. Here the events of slow_events.go must finish while the slowness lasts.

// maxFlush is the slowest flush for which docs/design.md bounds a failover. A write has two.
const maxFlush = 600 * time.Millisecond

// Slowness returns the profile in which everything stays slow. The seed chooses the kind of cluster.
func Slowness(seed uint64) Profile {
	c := newRandom(seed, 3)
	p := Profile{Nodes: 3, Slow: true, Rounds: 3, Detect: 500 * time.Millisecond, Groups: c.in(3)}
	if c.in(2) {
		p.Detect = c.between(p.Detect, 10*time.Second).Round(time.Millisecond)
	}
	wait := c.between(50*time.Microsecond, p.Detect/200)
	p.Starvation = &Starvation{
		OneIn: 3, Wait: wait, MostWait: 10 * wait,
		Every: 4 * p.Detect, Stop: wait, MostStop: 30 * wait, Tail: 1.1,
	}
	switch seed % 8 {
	case 1, 5:
		p.Nodes = 2
		p.Pair = pair.Available
	case 2:
		p.Nodes = 2
		p.Stored = true
	case 3:
		p.Fenced = true
		p = p.withUnits()
	case 6:
		p.Nodes = 5
	case 7:
		p.Nodes = 2
		p.Pair = pair.Fence
		p.Fenced = true
		p.Agent = true
	}
	return p
}

// slowRound is one round of the profile [Slowness].
type slowRound struct {
	*nemesis
	flush   map[*host]time.Duration
	latency time.Duration // the highest of any link, one way
}

// playSlowly founds a cluster on slow hosts, and runs the rounds until an invariant fails.
func (n *nemesis) playSlowly() {
	n.rng = newRandom(n.seed, 1000)
	n.healed = make(chan struct{})
	defer close(n.healed)
	for _, h := range n.hosts {
		for _, part := range h.parts() {
			// Each host can hold each group, and no switchover comes unasked.
			part.settings.Node.Witness = false
			part.settings.Preempt = false
		}
	}
	n.slowDown()
	if !n.formCluster() {
		return
	}
	n.running.Go(func() { n.watch(n.healed) })
	for _, h := range n.hosts {
		n.running.Go(func() { h.starve(n.profile.Starvation, n.healed) })
	}
	for range n.profile.Rounds {
		r := n.slowDown()
		events := []func(){r.command, r.stallStandbys, r.stallAll, r.hangHolder, r.crashHolder, r.crashHolder, r.switchOver, r.startAll, r.joinAgain}
		events = append(events, r.commandDuringStall, r.commandDuringStall, r.replaceBehindStandby, r.stopHolder, r.restartHost)
		events = append(events, r.diskErrors()...)
		for len(events) > 0 && r.settle() {
			i := n.rng.below(len(events))
			n.count(&n.totals.Faults)
			events[i]()
			events = slices.Delete(events, i, i+1)
		}
		if n.failed() {
			return
		}
	}
}

// slowDown draws the speed of each disk and link. In half of the rounds the hosts share their storage.
func (n *nemesis) slowDown() slowRound {
	r := slowRound{nemesis: n, flush: make(map[*host]time.Duration)}
	draw := func() time.Duration { return min(n.rng.between(10*time.Millisecond, 2*maxFlush), maxFlush) }
	shared := draw()
	isShared := n.rng.in(2)
	for _, h := range n.hosts {
		r.flush[h] = shared
		if !isShared {
			r.flush[h] = draw()
		}
		n.timeline.add(h.name, "a flush takes %s from now on", r.flush[h])
		for _, part := range h.parts() {
			part.disk.setLatency(2 * r.flush[h])
		}
		for _, to := range n.hosts {
			delay := n.rng.between(100*time.Microsecond, min(n.detect/25, 100*time.Millisecond))
			r.latency = max(r.latency, delay)
			n.network.change(h.address, to.address, func(l *link) { l.delay = delay })
		}
	}
	n.timeline.add("nemesis", "links take up to %s, and steps wait for %s", r.latency, n.profile.Starvation.Wait)
	return r
}

// slowestFlush returns the flush of the slowest of some hosts.
func (r slowRound) slowestFlush(hosts []*host) (flush time.Duration) {
	for _, h := range hosts {
		flush = max(flush, r.flush[h])
	}
	return flush
}

// margin is what slow links and processors add to an election and its first heartbeat: some round trips with a handshake,
// the waits of their steps, a stop of each process, and the drift of the clocks.
func (r slowRound) margin() time.Duration {
	s := r.profile.Starvation
	return 12*r.latency + 60*s.Wait + 2*s.MostStop + r.detect/10
}

// patience is the limit for what has only to finish.
func (r slowRound) patience() time.Duration {
	return 8*r.detect + 60*r.slowestFlush(r.hosts) + 10*time.Second + r.storedBound()
}

// worlds returns the default group and the named ones.
func (r slowRound) worlds() []*world { return append([]*world{r.world}, r.groups...) }

// holders returns the host that serves each group, in the order of [slowRound.worlds], or nil if a group has none.
func (r slowRound) holders() (hosts []*host) {
	for _, w := range r.worlds() {
		i := slices.IndexFunc(r.hosts, w.reaches)
		if i < 0 {
			return nil
		}
		hosts = append(hosts, r.hosts[i])
	}
	return hosts
}

// within reports whether a condition comes true within a limit.
func (r slowRound) within(limit time.Duration, condition func() bool) bool {
	for end := time.Now().Add(limit); !condition(); time.Sleep(r.detect / 50) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// settle waits until all hosts vote and every group is served, and then for the writes that follow a change. It reports
// whether the round may go on.
func (r slowRound) settle() bool {
	if r.failed() || !r.mustJoinAll("on slow disks") {
		return false
	}
	r.awaitServed("the last event")
	time.Sleep(r.patience())
	r.awaitServed("the last event")
	return !r.failed()
}

// awaitServed demands that every group is served soon after an event.
func (r slowRound) awaitServed(event string) {
	served := r.within(r.patience(), func() bool { return r.holders() != nil })
	r.judge(invSlowProcedures, served).orFail("a group is not served %s after %s", r.patience(), event)
}

// openings counts how often a closed gate has opened, in all groups.
func (r slowRound) openings() (n int) {
	for _, w := range r.worlds() {
		w.mu.Lock()
		n += w.totals.Openings
		w.mu.Unlock()
	}
	return n
}

// mustServeDuring demands that the present holders serve without a gap while run runs.
func (r slowRound) mustServeDuring(i *invariant, event string, run func()) {
	holders := r.holders()
	if r.judge(i, holders != nil).orFail("a group is not served before %s", event) {
		return
	}
	openings := r.openings()
	done := make(chan struct{})
	r.running.Go(func() {
		defer close(done)
		run()
	})
	serves := func() bool {
		for g, w := range r.worlds() {
			if !w.reaches(holders[g]) {
				return false
			}
		}
		return r.openings() == openings
	}
	for over := false; !over; {
		select {
		case <-done:
			over = true
		case <-time.After(r.detect / 3):
		}
		if !serves() {
			r.judge(i, false).orFail("clients are not served without a gap during %s", event)
			<-done
			return
		}
	}
}

// reaches reports whether a client of the group is served by a machine, even while its daemon is stopped.
func (w *world) reaches(machine *host) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.hosts, func(h *host) bool {
		now := h.clock.now()
		return h.machine() == machine && h.kernel.isOpen(now) && h.kernel.has(now) && h.daemon != nil && h.daemon.script.up
	})
}
