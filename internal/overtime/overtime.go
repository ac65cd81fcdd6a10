// Package overtime lets a start of the service outlast its default limit for as long as the start is wanted.
//
// No default can know how long a recovery or a promotion takes, and one that ends it early does so again on the next
// host. But a stop has to wait for a start in flight, and fencing, watchdogs and the shutdown allow only for the short
// limit. So the short limit applies again as soon as the start is no longer wanted.
package overtime

import (
	"context"
	"time"
)

// Longest is how long a wanted start may take by default, if nothing else would end one that hangs.
const Longest = 10 * time.Minute

type wantedKey struct{}

// While returns ctx for a start that is wanted until wanted is done.
func While(ctx, wanted context.Context) context.Context {
	return context.WithValue(ctx, wantedKey{}, wanted.Done())
}

// Detach is like [context.WithoutCancel]. Unless ctx is from [While], the start is wanted until ctx is done.
func Detach(ctx context.Context) context.Context {
	if ctx.Value(wantedKey{}) != nil {
		return context.WithoutCancel(ctx)
	}
	return While(context.WithoutCancel(ctx), ctx)
}

// Limit returns a context that ends with cause once limit has passed and the start is no longer wanted. A start is
// always wanted if its ctx is not from [While].
func Limit(ctx context.Context, limit time.Duration, cause error) (context.Context, context.CancelFunc) {
	unwanted, _ := ctx.Value(wantedKey{}).(<-chan struct{})
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(limit, func() {
		select {
		case <-unwanted:
			cancel(cause)
		case <-ctx.Done():
		}
	})
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}
