package simulate

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/lease"
)

// Result is the outcome of one run.
type Result struct {
	Totals   Totals
	Coverage Coverage
	Broken   []string // the violated invariants
	Overlap  bool     // two gates were open at once
	Timeline string   // its last events

	events *timeline
}

// The bound for the time from the last fault until a member holds and serves, in detect times plus
// a constant. If a cluster releases the addresses when no host is healthy, the backoff of the hosts
// comes first, see leastBackoff. Fence and prepare hooks do not lengthen the bound: a lease is
// held, with its gate open, while the previous holder is being fenced, and a leader without the
// lease prepares no successor.
const (
	boundDetects  = 8
	boundConstant = 5 * time.Second
)

// Run runs one seed of a profile on virtual time.
func Run(t *testing.T, seed uint64, p Profile) (r Result) {
	synctest.Test(t, func(*testing.T) {
		w := newWorld(seed, p)
		currentWorld.Store(w)
		defer currentWorld.Store(nil)
		w.timeline.add("run", "seed %d, %d hosts, detect %s", seed, p.Nodes, w.detect)
		w.play(newNemesis(w, seed))
		w.stop()
		w.mu.Lock()
		w.totals.Runs, w.totals.Virtual = 1, time.Since(w.began)
		w.totals.Detects = float64(w.totals.Virtual) / float64(w.detect)
		r = Result{Totals: w.totals, Coverage: w.tally.coverage(p), Broken: w.broken, Overlap: w.overlap, Timeline: w.timeline.String()}
		r.events = w.timeline
		w.mu.Unlock()
		for _, g := range w.groups {
			g.mu.Lock()
			r.Totals.Add(g.totals)
			r.Broken, r.Overlap = append(r.Broken, g.broken...), r.Overlap || g.overlap
			g.mu.Unlock()
		}
		time.Sleep(3*w.detect + time.Minute) // goroutines that wait for an answer give up
	})
	return r
}

// currentWorld is the present run, for stallAtRandom.
var currentWorld atomic.Pointer[world]

// play founds a cluster and runs the rounds, until an invariant fails.
func (w *world) play(n *nemesis) {
	if w.profile.Slow {
		n.playSlowly()
		return
	}
	if !w.formCluster() {
		return
	}
	done := make(chan struct{})
	defer close(done)
	w.running.Go(func() { w.watch(done) })
	for round := range w.profile.Rounds {
		if w.profile.FencesLater && round == 1 {
			n.addFencing()
		}
		if n.round(); w.profile.StaysOff && !w.failed() {
			n.checkTwoOfThree()
		}
		if w.failed() {
			return
		}
		if w.profile.Operated {
			n.recoverAndLoseHost()
		} else if w.checkRecovery(); w.group != nil && !w.failed() {
			w.checkGroupRecovery()
		}
		if c := newRandom(n.seed, 900+uint64(round)); survivesCutLink(w.profile) && c.in(2) {
			n.checkCutLink(c)
		}
		if w.profile.Staged && !w.failed() {
			n.runProcedure()
		}
		if hasPairProcedures(w.profile) && !w.failed() {
			n.runPairProcedures(round)
		}
		if w.profile.Cloud && n.rng.in(3) { // few other faults hit a confirmed holder that then stays
			stealAddresses(n)
		}
		if w.checkCloud(); w.failed() {
			return
		}
	}
	if isForecast(w.profile) && !w.profile.Varied {
		n.checkForecast(newRandom(n.seed, 32))
	}
	if hasPairProcedures(w.profile) && !w.failed() {
		n.recoverPair()
		n.growPair(newRandom(n.seed, 48))
	}
	if w.profile.Singleton {
		n.renameSingleton()
	}
	if w.profile.Varied {
		w.stageRareCases(newRandom(n.seed, 47))
		w.awaitBest()
		if c := newRandom(n.seed, 109); c.in(2) {
			w.checkReloadForecast(c)
		}
		w.promoteStandby()
		w.awaitRelief()
		if !w.checkFenceReadiness(newRandom(n.seed, 42)) {
			w.checkReadiness(newRandom(n.seed, 31))
		}
	}
	if !w.failed() {
		w.checkDowntime()
	}
}

// formCluster founds a cluster of all hosts.
func (w *world) formCluster() bool {
	for _, h := range w.hosts {
		h.boot()
	}
	err := w.initCluster()
	if w.judge(invAllJoin, err == nil).orFail("cannot found the cluster: %v", err) {
		return false
	}
	if w.profile.Unchosen && !w.checkDefaultPair() {
		return false
	}
	return w.mustJoinAll("at first")
}

// watch calls inspect three times per detect, until done is closed.
func (w *world) watch(done chan struct{}) {
	for {
		select {
		case <-time.After(w.detect / 3):
			w.inspect()
		case <-done:
			return
		}
	}
}

// storedBound is how much longer an election may take with a witness in a store: a promise to the other
// host may have to run out, and the witness to stand.
func (w *world) storedBound() time.Duration {
	if !w.hasStore() {
		return 0
	}
	return lease.StoredDetect(w.detect) + 15*time.Second
}

// checkRecovery checks that a host holds soon after the faults have ended.
func (w *world) checkRecovery() {
	healed, backoff := time.Now(), w.leastBackoff()
	bound := boundDetects*w.detect + boundConstant + backoff + w.storedBound()
	for w.serving(false) == nil && time.Since(healed) <= bound {
		if time.Sleep(w.detect / 50); w.startEverywhere() {
			healed = time.Now()
		}
	}
	took := time.Since(healed)
	if w.judge(invRecovers, w.serving(false) != nil || took <= bound).orFail("nobody holds %s after the last fault", bound) {
		return
	}
	w.timeline.add("run", "a host holds %s after the last fault; all were in a back-off for %s", took, backoff)
	w.mu.Lock()
	if w.totals.Recoveries++; backoff > 0 {
		w.totals.Backoff.add(Longest{took.Seconds(), w.seed, w.detect})
	} else {
		w.totals.Worst.add(Longest{float64(took) / float64(w.detect), w.seed, w.detect})
	}
	w.mu.Unlock()
	if !w.mustJoinAll("again") {
		return
	}
	if time.Sleep(2 * w.detect); invSameState.applies(w.profile) {
		w.agrees()
	}
	w.settled()
}

// settled checks that the cluster is healthy again: a member serves, and knows the whole history.
func (w *world) settled() {
	problem := ""
	for end := time.Now().Add(time.Minute + 8*w.detect); time.Now().Before(end); time.Sleep(w.detect / 10) {
		d := w.serving(true)
		if d == nil {
			problem = "nobody serves"
			if w.startEverywhere() || w.confirmReplaced() || w.confirmLost() {
				end = time.Now().Add(time.Minute + 8*w.detect)
			}
			continue
		}
		if !d.session.Answering() {
			problem = "load balancers are told not to use the host that serves"
			continue
		}
		w.thaw(d)
		s := d.node.Status()
		w.mu.Lock()
		lost := w.ledger.missing(s, 100)
		undone := w.pairing != nil && len(lost) > 0 && !slices.ContainsFunc(lost, w.ledger.isShared)
		w.mu.Unlock()
		if len(lost) == 0 || w.exempts(exTakeoverUndoes, undone) {
			w.upheld(invSettles)
			w.connects(d)
			return
		}
		problem = fmt.Sprintf("the history has lost terms %v", lost)
	}
	w.judge(invSettles, false).orFail("%s", problem)
}

func (w *world) failed() bool {
	if slices.ContainsFunc(w.groups, (*world).failed) {
		return true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.broken) > 0
}
