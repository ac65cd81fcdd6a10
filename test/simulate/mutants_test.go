//go:build mutants

package simulate

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/election/lease"
)

const (
	maxSeeds     = 2000 // the number of seeds to search for each rule
	controlSeeds = 40   // the number of these seeds, the last ones, that also run with the whole protocol: a search may take long
)

// TestMutants leaves out one rule at a time, and each time the test must find two open gates.
// Otherwise the rule is not needed, or not tested. The seed that finds the open gates, and the
// seeds before it, must find nothing with the whole protocol. Otherwise the missing rule was not
// the cause.
//
// Each rule has a process of its own, on one core, see TestSimulate.
func TestMutants(t *testing.T) {
	for name := range Narrow {
		if *rule != "" && name != *rule {
			continue
		}
		if *child > 0 {
			leaveOut(t, name, Narrow[name])
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestMutants$", "-test.v", "-test.timeout=0",
				"-child=1", "-rule="+name, fmt.Sprintf("-seed=%d", *firstSeed))
			out, err := cmd.CombinedOutput()
			if t.Logf("%s", out); err != nil {
				t.Error(err)
			}
		})
	}
}

// leaveOut searches for two open gates without a rule.
func leaveOut(t *testing.T, rule string, p Profile) {
	t.Helper()
	lease.StallPoint = stallAtRandom
	defer func() { lease.StallPoint = func() {} }()
	last, ok := missed(t, rule, p)
	if !ok {
		return
	}
	var all Totals
	for seed := max(*firstSeed, last-min(last, controlSeeds-1)); seed <= last; seed++ {
		r := runSeed(t, seed, p)
		all.Add(r.Totals)
		for _, broken := range r.Broken {
			t.Errorf("the whole protocol, seed %d: %s\n%s", seed, broken, r.Timeline)
		}
	}
	t.Log("the whole protocol:", all)
}

// missed returns the first seed in which two gates are open without the rule.
func missed(t *testing.T, rule string, p Profile) (seed uint64, ok bool) {
	lease.LeaveOut = rule
	ignoresVersions.Store(rule == "condition")
	defer func() { lease.LeaveOut = ""; ignoresVersions.Store(false) }()
	began := time.Now()
	var all Totals
	for seed = *firstSeed; seed < *firstSeed+maxSeeds; seed++ {
		r := runSeed(t, seed, p)
		all.Add(r.Totals)
		if r.Overlap {
			t.Logf("two gates open: seed %d, after %.1f simulated hours and %s", seed, all.Virtual.Hours(), time.Since(began).Round(time.Millisecond))
			return seed, true
		}
	}
	t.Errorf("two gates were never open: %s", all)
	return seed, false
}

// stallAtRandom delays a goroutine between two steps of the rules now and then. Where raft acknowledges
// heartbeats beside its main loop, which happens only in a mutant, see shortcut.
func stallAtRandom() {
	w := currentWorld.Load()
	if w == nil || w.profile.StallOneIn == 0 {
		return
	}
	if onShortcut() {
		time.Sleep(delayedHeartbeats.wait(w))
	} else if w.random.in(w.profile.StallOneIn) {
		time.Sleep(w.random.upTo(w.detect))
	}
}

// shortcut delays heartbeats that take raft's shortcut: half of the time the first one after a silence,
// and all that follow, until the same instant. For a leader repeats a heartbeat that is late.
type shortcut struct {
	mu          sync.Mutex
	world       *world
	last, until time.Time
}

var delayedHeartbeats shortcut

func (s *shortcut) wait(w *world) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.world != w {
		s.world, s.last, s.until = w, now, now
	}
	if now.Sub(s.last) > w.detect/2 && w.random.in(2) {
		s.until = now.Add(w.random.upTo(w.detect))
	}
	s.last = now
	return s.until.Sub(now)
}

func onShortcut() bool {
	var callers [12]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for {
		frame, more := frames.Next()
		if strings.HasSuffix(frame.Function, ".processHeartbeat") || !more {
			return more
		}
	}
}
