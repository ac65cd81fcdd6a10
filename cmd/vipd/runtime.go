package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"time"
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

// resumeTime covers the start after `vipd restart`, in which the heap grows while the inherited leases run out.
const resumeTime = time.Second / 2

// pauseCollector turns the garbage collector off for resumeTime. It does not block.
func pauseCollector() {
	percent := debug.SetGCPercent(-1)
	time.AfterFunc(resumeTime, func() { debug.SetGCPercent(percent) })
}
