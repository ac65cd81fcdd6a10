// Package collector keeps Go's garbage collector out of the moments in which a VIP has no holder. With 32 groups, one
// cycle can take a fifth of a failover's CPU time, and each goroutine that allocates has to help with it.
package collector

import (
	"context"
	"runtime/debug"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// pause is how long the collector is off after a request. It is then on for at least as long, so that requests
// cannot make the heap grow without limit.
const pause = time.Second / 2

var requested = wait.NewSignal() //nolint:gochecknoglobals // a process has one collector

// Postpone asks for half a second without garbage collection. It does not block, and has no effect without [Run].
func Postpone() { requested.Send() }

// Run serves [Postpone] until ctx is done. Only the owner of the process may call it.
func Run(ctx context.Context) { run(ctx, requested, debug.SetGCPercent) }

func run(ctx context.Context, requests wait.Signal, setPercent func(int) int) {
	for {
		select {
		case <-requests:
		case <-ctx.Done():
			return
		}
		percent := setPercent(-1)
		wait.Sleep(ctx, pause)
		setPercent(percent)
		wait.Sleep(ctx, pause)
		select {
		case <-requests: // its moment has passed
		default:
		}
	}
}
