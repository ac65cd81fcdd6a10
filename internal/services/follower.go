package services

import (
	"context"
	"sync"
	"time"
)

// This file keeps the verdict of one item up to date. One goroutine receives the item's states from systemd or the
// agent's monitor. Another passes them to a [judge], and wakes it when one of its time limits expires, since nothing
// announces that.

// Follower judges one item from its observations. Its methods are safe for concurrent use.
type Follower struct {
	cancel  context.CancelFunc
	running sync.WaitGroup
	known   chan struct{} // closed by the first verdict

	mu sync.Mutex
	// service has the present timeouts, which a reload may change.
	service Service
	verdict Verdict
}

// Follow follows a unit until ctx is done or [Follower.Close] is called. It calls changed, which must not
// block, after each change of the verdict. A unit must be seen running before a restart is tolerated.
func Follow(ctx context.Context, host Systemd, s Service, changed func()) *Follower {
	return followFrom(ctx, host, systemdUnit{Service: s, host: host}, s, judge{}, changed)
}

// followFrom is like [Follow] with a judge that may know something about the item already.
func followFrom(ctx context.Context, host Systemd, item Item, s Service, j judge, changed func()) *Follower {
	ctx, cancel := context.WithCancel(ctx)
	f := &Follower{cancel: cancel, known: make(chan struct{}), service: s}
	answers := make(chan answer)
	f.running.Go(func() {
		item.Watch(ctx, func(state Observation, err error) {
			select {
			case answers <- answer{state, err}:
			case <-ctx.Done():
			}
		})
	})
	j.Since = time.Now()
	f.running.Go(func() { f.run(ctx, host, j, answers, changed) })
	return f
}

// answer is one report of [Item.Watch].
type answer struct {
	state Observation
	err   error
}

// run judges each answer until ctx is done. It asks about a shutdown or an upgrade only while those could explain an
// outage.
func (f *Follower) run(ctx context.Context, host Systemd, j judge, answers <-chan answer, changed func()) {
	markKnown := sync.OnceFunc(func() { close(f.known) })
	defer markKnown()
	var timer <-chan time.Time
	for {
		var around situation
		select {
		case a := <-answers:
			j.note(a.state, a.err, time.Now())
			around.shuttingDown = a.err == nil && j.isCommanded() && host.ShuttingDown(ctx)
		case <-timer:
		case <-ctx.Done():
			return
		}
		around.upgrading = j.isCommanded() && host.Upgrading()
		f.mu.Lock()
		j.Service = f.service
		timer = nil
		f.mu.Unlock()
		if again := j.update(around, time.Now()); !again.IsZero() {
			timer = time.After(time.Until(again))
		}
		f.mu.Lock()
		differs := f.verdict.Phase != j.Phase || f.verdict.Reason != j.Reason || f.verdict.State != j.State
		f.verdict = j.Verdict
		f.mu.Unlock()
		if differs {
			changed()
		}
		markKnown()
	}
}

// setTimeouts applies the timeouts of s from the next change on.
func (f *Follower) setTimeouts(s Service) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.service = s
}

// Verdict returns the present verdict. It does not block.
func (f *Follower) Verdict() Verdict {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.verdict
}

// Await is like Verdict, but waits for the first one until ctx is done or f is closed.
func (f *Follower) Await(ctx context.Context) Verdict {
	select {
	case <-f.known:
	case <-ctx.Done():
	}
	return f.Verdict()
}

// Close ends the following, and waits for its goroutines.
func (f *Follower) Close() {
	f.cancel()
	f.running.Wait()
}
