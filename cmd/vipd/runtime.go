package main

import (
	"os"
	"runtime"
	"time"

	"go.uber.org/zap"
)

// minProcessors is the least number of goroutines that may run at once. Starting a script and the first moments of a write
// each occupy a processor of Go's scheduler without using the CPU. With one or two, the heartbeats would wait for them.
const minProcessors = 4

// raiseProcessors adds a processor for each named group. Groups fail over together, and a heartbeat that finds no idle
// processor waits behind all their work, whereas the kernel soon runs a thread that wakes up.
// After `vipd restart` it adds them only after resumeTime, since fewer inherited leases expire that way.
func raiseProcessors(groups int, restarted bool) {
	wanted := minProcessors + groups
	if restarted {
		time.AfterFunc(resumeTime, func() { raiseProcessors(groups, false) })
		wanted = minProcessors
	}
	if os.Getenv("GOMAXPROCS") == "" && runtime.GOMAXPROCS(0) < wanted {
		runtime.GOMAXPROCS(wanted)
	}
}

// lockProgram keeps the daemon's code in memory. It does not block. The locking reads the program's whole file, and so
// begins only after the start.
func lockProgram(log *zap.Logger) {
	time.AfterFunc(resumeTime, func() {
		if err := lockInMemory(); err != nil {
			log.Debug("vipd's code is not locked in memory, and memory pressure can cost the VIP", zap.Error(err))
		}
	})
}

// resumeTime covers the start after `vipd restart`, in which the heap grows while the inherited leases run out.
const resumeTime = time.Second / 2
