package program

import (
	"context"
	"errors"
	"sync"
	"time"
)

// This file runs checks, hooks, agents and other scripts in one way: until their context ends, with a bounded wait
// for one that was killed, and never beside an earlier run that hangs.

// KillGrace is how long a run waits for a killed program, and for the end of its output.
const KillGrace = time.Second

// ErrHangs is the error of a run that was not started.
var ErrHangs = errors.New("an earlier run hangs in the kernel and can't be killed")

// Runner remembers the runs that hang, so that their processes do not pile up. The zero value is ready for use, and
// its methods are safe for concurrent use.
type Runner struct {
	mu   sync.Mutex
	hung map[string]*Process
}

// Run calls f, which must kill its programs when its context ends, and return when they are gone. Once ctx is done
// Run returns its cause, after at most [KillGrace]. key names the program and its action: a start that hangs must not
// keep the stop from running.
func (r *Runner) Run(ctx context.Context, key string, f func(context.Context) error) error {
	if r.Hangs(key) {
		return ErrHangs
	}
	p := Call(f) //nolint:contextcheck // Wait passes the end of ctx on
	err := p.Wait(ctx, KillGrace)
	if !p.Gone() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.hung == nil {
			r.hung = make(map[string]*Process)
		}
		r.hung[key] = p
	}
	return err
}

// Hangs reports whether a killed run has not ended yet. What it has asked of the kernel may still take effect.
func (r *Runner) Hangs(key string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.hung[key]; p != nil && !p.Gone() {
		return true
	}
	delete(r.hung, key)
	return false
}
