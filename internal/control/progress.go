package control

import (
	"context"
	"sync/atomic"
	"time"
)

// This file tells an operator what a slow command waits for. The listener and the present wait travel in the
// context, so a function can name its wait without knowing whether anybody listens.

const (
	// ProgressDelay is how long a command may take without a word.
	ProgressDelay = 2 * time.Second
	// interval is the least time between two reports of one command.
	interval = time.Second
)

// A ProgressListener receives the words that follow "waiting for". It may be called from any goroutine.
type ProgressListener func(what string)

type (
	listenerKey struct{}
	waitKey     struct{}
)

// WithProgress returns a context whose waits are reported to l.
func WithProgress(ctx context.Context, l ProgressListener) context.Context {
	return context.WithValue(ctx, listenerKey{}, l)
}

// progressOf returns the listener of ctx, or nil.
func progressOf(ctx context.Context) ProgressListener {
	l, _ := ctx.Value(listenerKey{}).(ProgressListener)
	return l
}

// BeginProgress begins a wait. If it lasts for [ProgressDelay], the listener of ctx is told what it is for, and then each change that
// [SetProgress] makes. The listener is not called after end has returned.
func BeginProgress(ctx context.Context, what string) (_ context.Context, end func()) {
	tell := progressOf(ctx)
	if tell == nil {
		return ctx, func() {}
	}
	present := new(atomic.Pointer[string])
	present.Store(&what)
	stop := make(chan struct{})
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		told := ""
		for pause := ProgressDelay; ; pause = interval {
			select {
			case <-stop:
				return
			case <-time.After(pause):
			}
			if now := *present.Load(); now != told && now != "" {
				told = now
				tell(now)
			}
		}
	}()
	return context.WithValue(ctx, waitKey{}, present), func() {
		close(stop)
		<-stopped
	}
}

// SetProgress says what the wait of ctx is for now. Outside a wait it does nothing.
func SetProgress(ctx context.Context, what string) {
	if present, ok := ctx.Value(waitKey{}).(*atomic.Pointer[string]); ok {
		present.Store(&what)
	}
}
