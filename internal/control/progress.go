package control

import (
	"context"
	"slices"
	"sync"
	"time"
)

// This file tells an operator what a slow command waits for. The listener and the waits travel in the context, so a
// function can name its wait without knowing whether anybody listens. Waits may be nested: a command names its whole
// work, and is quoted for that unless one of the steps is slow.

const (
	// ProgressDelay is how long a command may take without a word. The rest of half a second is for its start.
	ProgressDelay = 400 * time.Millisecond
	// interval is the least time between two reports of one command.
	interval = time.Second
	// briefWait is how long a wait must have lasted to be worth a report.
	briefWait = 250 * time.Millisecond
	// lookInterval is the time between two looks at the waits that are in progress.
	lookInterval = 100 * time.Millisecond
)

// A ProgressListener receives the words that follow "waiting for". It may be called from any goroutine.
type ProgressListener func(what string)

type (
	reporterKey struct{}
	waitKey     struct{}
)

// reporter decides when a listener is told of which wait.
type reporter struct {
	tell            ProgressListener
	brief, interval time.Duration

	mu         sync.Mutex // guards the fields below and those of the waits
	waits      []*wait    // in progress, the oldest first
	quietUntil time.Time
	looking    bool // a look is scheduled
}

// wait is something that a command waits for.
type wait struct {
	began      time.Time
	what, told string
}

// WithProgress returns the context of a command whose waits are reported to l, from [ProgressDelay] on.
func WithProgress(ctx context.Context, l ProgressListener) context.Context {
	r := &reporter{tell: l, brief: briefWait, interval: interval, quietUntil: time.Now().Add(ProgressDelay)}
	return context.WithValue(ctx, reporterKey{}, r)
}

// withRelayedProgress is WithProgress without its delays, for a listener that passes the waits on to a command.
func withRelayedProgress(ctx context.Context, l ProgressListener) context.Context {
	return context.WithValue(ctx, reporterKey{}, &reporter{tell: l})
}

// WithoutProgress returns a context whose waits are not reported.
func WithoutProgress(ctx context.Context) context.Context {
	return context.WithValue(ctx, reporterKey{}, (*reporter)(nil))
}

// reporterOf returns the reporter of ctx, or nil.
func reporterOf(ctx context.Context) *reporter {
	r, _ := ctx.Value(reporterKey{}).(*reporter)
	return r
}

// BeginProgress begins a wait. If it lasts, the listener of ctx is told what it is for, and then the changes that
// [SetProgress] makes. The listener is not told of it after end has returned.
func BeginProgress(ctx context.Context, what string) (_ context.Context, end func()) {
	r := reporterOf(ctx)
	if r == nil {
		return ctx, func() {}
	}
	w := &wait{began: time.Now(), what: what}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waits = append(r.waits, w)
	if !r.looking {
		r.scheduleLook()
	}
	return context.WithValue(ctx, waitKey{}, w), func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.waits = slices.DeleteFunc(r.waits, func(other *wait) bool { return other == w })
	}
}

// SetProgress says what the wait of ctx is for now. Outside a wait it does nothing.
func SetProgress(ctx context.Context, what string) {
	r := reporterOf(ctx)
	if w, isWaiting := ctx.Value(waitKey{}).(*wait); isWaiting && r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		w.what = what
	}
}

// scheduleLook needs r.mu.
func (r *reporter) scheduleLook() {
	r.looking = true
	time.AfterFunc(max(lookInterval, time.Until(r.quietUntil)), r.look)
}

// look reports the newest wait that is not brief, unless that is no news.
func (r *reporter) look() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.looking = false
	if len(r.waits) == 0 {
		return
	}
	defer r.scheduleLook()
	for _, w := range slices.Backward(r.waits) {
		if w.what == "" || time.Since(w.began) < r.brief {
			continue
		}
		if w.what != w.told {
			w.told = w.what
			r.quietUntil = time.Now().Add(r.interval)
			r.tell(w.what)
		}
		return
	}
}
