package hooks

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/overtime"
	"github.com/vipd/vipd/internal/wait"
)

// This file deals with late scripts: detached ones whose state has ended while they run. Such a script may undo the work
// of the later ones, as a promotion does that finishes after the demotion. So the scripts of the present state follow it.

// presentState is the last call of [Runner.Notify].
type presentState struct {
	Event
	ended <-chan struct{} // closed when its caller has gone, after which nothing is repeated
}

// follow runs the scripts of the present state again, unless that is the state of a script that has just ended.
func (r *Runner) follow(ctx context.Context, ended Event) {
	present := r.present.Load()
	if present.State == ended.State {
		return
	}
	e := present.Event
	e.Previous = ended.State
	e.Reason = "the script for " + ended.State + " has ended late"
	unlessOutdated := func(ctx context.Context, s Script, e Event) error {
		if r.present.Load() != present || wait.IsClosed(present.ended) {
			return nil
		}
		return r.runNotify(ctx, s, e)
	}
	c := r.config()
	for _, s := range []Script{c.forState(e.State), c.notify()} {
		if err := r.run(ctx, s, e, unlessOutdated); err != nil {
			r.logIgnored(e, err)
		}
	}
}

// HasLateScript reports whether a script of an earlier state still runs. One that has run for very long is taken as
// meant to go on. It does not block.
func (r *Runner) HasLateScript() bool {
	r.detached.mu.Lock()
	defer r.detached.mu.Unlock()
	for _, running := range r.detached.runs {
		if running.state != r.present.Load().State && time.Since(running.began) < overtime.Longest {
			return true
		}
	}
	return false
}

// AwaitLateScripts is for the end of a daemon, after which nothing would follow a late script. It waits until those have
// ended and have been followed, for at most Config.Timeout.
func (r *Runner) AwaitLateScripts(ctx context.Context) {
	if !r.HasLateScript() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, r.config().Timeout)
	defer cancel()
	r.present.Store(&presentState{r.present.Load().Event, ctx.Done()})
	for r.HasLateScript() {
		if !wait.Sleep(ctx, detachDelay/10) {
			return
		}
	}
}
