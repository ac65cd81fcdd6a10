package main

import (
	"context"
	"os"
	"runtime"

	"github.com/vipd/vipd/internal/collector"
)

// minProcessors is the least number of goroutines that may run at once. Starting a script and the first moments of a write
// each occupy a processor of Go's scheduler without using the CPU. With one or two, the heartbeats would wait for them.
const minProcessors = 4

// tuneRuntime prepares Go's runtime for the daemon. After `vipd restart` the inherited leases are running out, and
// collecting garbage while the heap is still growing would take an eighth of the time that is left.
func tuneRuntime(ctx context.Context, restarted bool) {
	raiseProcessors()
	if restarted {
		collector.Postpone()
	}
	go collector.Run(ctx)
}

func raiseProcessors() {
	if os.Getenv("GOMAXPROCS") == "" && runtime.GOMAXPROCS(0) < minProcessors {
		runtime.GOMAXPROCS(minProcessors)
	}
}
