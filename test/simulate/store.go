package simulate

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/store"
)

// storage is the store that the hosts reach beside their network. It has no clock and does nothing by
// itself.
type storage struct {
	*world

	// guarded by world.mu
	objects     map[string]*object // by URL
	slow        time.Duration      // the highest latency of a request or a response
	cutOffHosts map[*host]bool     // hosts that do not reach the store
	last        *host              // gets one more answer, which comes late
}

const storeURL = "simulated://store"

// ignoresVersions makes the store replace an object whatever its version is. A mutant needs that.
var ignoresVersions atomic.Bool

// object is one object with all its versions: version 1 is the first.
type object struct {
	contents [][]byte
	deleted  bool
	back     int       // how many of the last versions the store has lost; 0: none
	since    time.Time // when it lost them
}

func (o *object) version() int { return len(o.contents) }

var errNoStore = errors.New("the store does not answer")

// access is an object as one process reaches it.
type access struct {
	*storage
	url     string
	host    *host
	process *process
}

// openStore implements [daemon.Peers].Store.
func (d *vipd) openStore(url string) (store.Register, error) {
	return access{d.host.world.store, url, d.host, d.process}, nil
}

// answer is what the store answers.
type answer struct {
	content []byte
	version store.Version
	err     error
}

// request lets the store perform f when the request has arrived, and returns the answer when that has
// come back. A host that is cut off or dies may have sent half of the request. What becomes of such a
// request is decided later: it is lost, or the store performs it up to 30 s later.
func (a access) request(ctx context.Context, f func(o *object) answer) answer {
	a.process.pass()
	done := make(chan answer, 1)
	a.running.Go(func() {
		time.Sleep(a.way())
		if a.isCutOff(a.host) || a.process.dead.Load() && a.random.in(2) {
			if a.random.in(2) {
				return
			}
			time.Sleep(a.random.upTo(30 * time.Second))
		}
		a.mu.Lock()
		o := a.objects[a.url]
		if o == nil {
			o = &object{}
			a.objects[a.url] = o
		}
		result := answer{err: errNoStore}
		if o.back == 0 || a.process.began.Before(o.since) { // a daemon that starts now does not know what the store has lost
			result = f(o)
		}
		a.mu.Unlock()
		if a.isLast() {
			time.Sleep(a.random.between(1500*time.Millisecond, 1900*time.Millisecond)) // the host waits a little longer
			done <- result
			return
		}
		time.Sleep(a.way())
		if !a.isCutOff(a.host) {
			done <- result
		}
	})
	select {
	case result := <-done:
		a.process.pass()
		return result
	case <-ctx.Done():
		a.process.pass()
		return answer{err: errNoStore}
	case <-a.process.killed:
		return answer{err: errDead}
	}
}

// way draws how long a request or an answer takes.
func (s *storage) way() time.Duration {
	s.mu.Lock()
	slow := s.slow
	s.mu.Unlock()
	return 2*time.Millisecond + s.random.exponential(4*time.Millisecond) + s.random.upTo(slow)
}

// isLast reports whether this is the last answer that the host gets.
func (a access) isLast() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.last != a.host {
		return false
	}
	a.last, a.cutOffHosts[a.host] = nil, true
	return true
}

func (s *storage) isCutOff(h *host) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cutOffHosts[h]
}

// Read implements [store.Register].
func (a access) Read(ctx context.Context, unless store.Version) ([]byte, store.Version, error) {
	r := a.request(ctx, func(o *object) answer {
		at := o.version() - o.back
		version := store.Version(strconv.Itoa(at) + back(o))
		switch {
		case o.deleted || at == 0:
			return answer{err: store.ErrNone}
		case version == unless:
			return answer{err: store.ErrUnchanged}
		}
		return answer{content: o.contents[at-1], version: version}
	})
	return r.content, r.version, r.err
}

// back tells a version that was restored from the version that it was.
func back(o *object) string {
	if o.back > 0 {
		return "'"
	}
	return ""
}

// Swap implements [store.Register].
func (a access) Swap(ctx context.Context, is store.Version, content []byte) (store.Version, error) {
	r := a.request(ctx, func(o *object) answer {
		was := store.Version(strconv.Itoa(o.version()))
		if was == "0" {
			was = ""
		}
		if o.deleted || o.back > 0 || was != is && !ignoresVersions.Load() {
			return answer{err: store.ErrConflict}
		}
		o.contents = append(o.contents, content)
		a.timeline.add("store", "version %d by %s", o.version(), a.host.name)
		return answer{version: store.Version(strconv.Itoa(o.version()))}
	})
	return r.version, r.err
}

// --- faults ---

// storeSpan draws how long a fault of the store lasts.
func storeSpan(n *nemesis) time.Duration {
	return n.rng.between(n.times(0.1), n.times(4)+15*time.Second)
}

// injectStoreFault changes the store until d is over.
func injectStoreFault(n *nemesis, d time.Duration, set func(on bool)) {
	change := func(on bool) {
		n.mu.Lock()
		defer n.mu.Unlock()
		set(on)
	}
	change(true)
	n.later(d, func() { change(false) })
}

// storeAway keeps a host, or all hosts, from the store.
func storeAway(n *nemesis) {
	hosts, d := []*host{n.host()}, storeSpan(n)
	if n.rng.in(4) {
		hosts = n.hosts
	}
	n.timeline.add("nemesis", "%s do not reach the store for %s", names(hosts), d)
	injectStoreFault(n, d, func(on bool) {
		for _, h := range hosts {
			n.store.cutOffHosts[h] = on
		}
	})
}

func storeSlow(n *nemesis) {
	d, slow := storeSpan(n), n.rng.between(5*time.Millisecond, 3*time.Second)
	n.timeline.add("nemesis", "the store takes up to %s a way for %s", slow, d)
	injectStoreFault(n, d, func(on bool) {
		if n.store.slow = 0; on {
			n.store.slow = slow
		}
	})
}

// isolateGradually cuts the holder off from the others. For a time it still reaches the store. Then it gets one more
// answer, which comes late, and nothing any more.
func isolateGradually(n *nemesis) {
	d := n.serving(false)
	if d == nil {
		return
	}
	h, well, gone := d.host, n.rng.between(3*time.Second, 10*time.Second), 15*time.Second
	n.timeline.add("nemesis", "%s hears nobody but the store, and that for another %s", h.name, well)
	for _, o := range n.others(h) {
		n.cutFor(well+gone, [][2]*host{{h, o}, {o, h}})
	}
	n.later(well, func() {
		injectStoreFault(n, gone, func(on bool) {
			if n.store.cutOffHosts[h], n.store.last = false, nil; on {
				n.store.last = h
			}
		})
	})
}

// deleteObject deletes the object, and restores it later.
func deleteObject(n *nemesis) {
	d := storeSpan(n)
	n.timeline.add("nemesis", "the object is deleted for %s", d)
	injectStoreFault(n, d, func(on bool) {
		for _, o := range n.store.objects {
			o.deleted = on
		}
	})
}

// rollBackObject restores an earlier version of the object for a time. A host that has read a later one notices. No
// rule can help a daemon that starts meanwhile; docs/design.md says so, and such a daemon does not
// reach the store.
func rollBackObject(n *nemesis) {
	if !n.mayChange() { // a host that notices has lost a voter: with a host removed as well, too few are left
		return
	}
	d, versions := storeSpan(n), 1+n.rng.below(10)
	n.timeline.add("nemesis", "the object is set back by %d versions for %s", versions, d)
	injectStoreFault(n, d, func(on bool) {
		for _, o := range n.store.objects {
			if o.back, o.since = 0, time.Now(); on {
				o.back = max(0, min(versions, o.version()-1)) // a read may have come before the first version
			}
		}
	})
}

// heal ends all faults of the store.
func (s *storage) heal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.slow, s.last, s.cutOffHosts = 0, nil, make(map[*host]bool)
	for _, o := range s.objects {
		o.deleted, o.back = false, 0
	}
}

// ensureWitness gives the cluster a witness in the store, and another one if a host takes the first for lost.
func (w *world) ensureWitness(d *vipd) error {
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	if slices.ContainsFunc(w.alive(), func(o *vipd) bool { return o.ready.Load() && o.node.Witness.Status().Lost }) {
		w.removeStoredWitness(d)
		return nil
	}
	if d.hasWitness() {
		return nil
	}
	err := d.node.Membership.AddWitness(ctx, storeURL)
	w.timeline.add(d.host.name, "operator: add a witness: %s", orDone(err))
	return err
}

func (w *world) removeStoredWitness(d *vipd) {
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	w.timeline.add(d.host.name, "operator: remove the witness: %s", orDone(d.node.Membership.RemoveWitness(ctx)))
}

// hasWitness reports whether a witness in the store is a member, as far as the daemon knows.
func (d *vipd) hasWitness() bool {
	id := d.node.Witness.Status().ID
	return id != "" && !pair.IsVoter(id) &&
		slices.ContainsFunc(d.node.Status().Members, func(m cluster.MemberStatus) bool { return m.ID == id })
}
