package main

import (
	"os"
	"runtime"
	"runtime/debug"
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

const (
	// manyGroups is the number of named groups from which a garbage collection can cost a lease. Each collection stops
	// all processors twice, and on a busy host each stop waits until the kernel has run every one of their threads.
	manyGroups = 4
	// manyGroupsPercent is the collector's setting then.
	manyGroupsPercent = 400
)

// collectRarely trades memory for fewer collections during a failover of many groups.
func collectRarely(groups int, restarted bool) {
	switch {
	case groups < manyGroups || os.Getenv("GOGC") != "":
	case restarted:
		// [pauseCollector] restores the earlier setting after resumeTime, and would overwrite a change before then.
		time.AfterFunc(2*resumeTime, func() { debug.SetGCPercent(manyGroupsPercent) })
	default:
		debug.SetGCPercent(manyGroupsPercent)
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

// pauseCollector turns the garbage collector off for resumeTime. It does not block.
func pauseCollector() {
	percent := debug.SetGCPercent(-1)
	time.AfterFunc(resumeTime, func() { debug.SetGCPercent(percent) })
}
