package hooks

import (
	"errors"
	"sync"
	"time"
)

// Tally holds statistics on the finished calls of one script.
type Tally struct {
	Script   string // configuration key under hooks
	Calls    int
	Failures int
	Timeouts int           // failures that were timeouts
	Failed   bool          // the last call failed
	Took     time.Duration // duration of the last call
}

type tallies struct {
	mu       sync.Mutex
	byScript map[string]Tally
}

func (t *tallies) add(script string, took time.Duration, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byScript == nil {
		t.byScript = make(map[string]Tally)
	}
	n := t.byScript[script]
	n.Calls++
	n.Failed = err != nil
	n.Took = took
	if n.Failed {
		n.Failures++
	}
	if _, timedOut := errors.AsType[timeoutError](err); timedOut {
		n.Timeouts++
	}
	t.byScript[script] = n
}

// Tallies returns the statistics of the configured scripts. It does not block.
func (r *Runner) Tallies() []Tally {
	r.tallies.mu.Lock()
	defer r.tallies.mu.Unlock()
	var found []Tally
	for _, s := range r.config().Scripts() {
		n := r.tallies.byScript[s.Name]
		n.Script = s.Name
		found = append(found, n)
	}
	return found
}
