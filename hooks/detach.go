package hooks

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/overtime"
)

// This file runs the notify scripts under [Config.Detach].

// detachDelay is how long the next script waits for one that is detached. The delay counts from the start of the
// script's process, so that the scripts begin in order even on a host that is slow to start them.
const detachDelay = time.Second

// runDetached starts a script, and returns its error if it ends within detachDelay. A later failure is only logged.
// ctx and the timeout limit the wait for the start, and never end the script.
func (r *Runner) runDetached(ctx context.Context, s Script, e Event) error {
	started := make(chan struct{})
	s.started = sync.OnceFunc(func() { close(started) })
	running, giveUp := context.WithCancelCause(context.WithoutCancel(ctx))
	ended := make(chan error, 1)
	began := time.Now()
	go func() {
		defer giveUp(nil)
		ended <- r.runToEnd(running, s, e)
	}()
	ctx, cancel := r.config().limit(ctx, s)
	defer cancel()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		giveUp(context.Cause(ctx))
		return <-ended
	case <-started:
	}
	select {
	case err := <-ended:
		return err
	case <-time.After(detachDelay):
	}
	forget := r.detached.add(e.State, began)
	go func() {
		defer forget()
		if err := <-ended; err != nil {
			r.logIgnored(e, err)
		}
		r.follow(context.WithoutCancel(ctx), e)
	}()
	return nil
}

// detachedRuns lists the scripts that nothing waits for any more.
type detachedRuns struct {
	mu      sync.Mutex
	runs    []*detachedRun // the oldest first
	started time.Time      // when the last one for MASTER has ended
}

type detachedRun struct {
	state string
	began time.Time
}

func (d *detachedRuns) add(state string, began time.Time) (forget func()) {
	added := &detachedRun{state, began}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.runs = append(d.runs, added)
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.runs = slices.DeleteFunc(d.runs, func(other *detachedRun) bool { return other == added })
		if state == "MASTER" {
			d.started = time.Now()
		}
	}
}

// DetachedStart returns when the last detached script for MASTER has ended, or the present time while one runs. One that
// has run for very long is taken as meant to go on. It does not block.
func (r *Runner) DetachedStart() time.Time {
	r.detached.mu.Lock()
	defer r.detached.mu.Unlock()
	for _, running := range r.detached.runs {
		if running.state == "MASTER" && time.Since(running.began) < overtime.Longest {
			return time.Now()
		}
	}
	return r.detached.started
}

// Detached returns the states whose scripts still run under [Config.Detach], each with the start of its oldest script.
// It does not block.
func (r *Runner) Detached() map[string]time.Time {
	r.detached.mu.Lock()
	defer r.detached.mu.Unlock()
	since := make(map[string]time.Time)
	for _, running := range slices.Backward(r.detached.runs) {
		since[running.state] = running.began
	}
	return since
}
