package main

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// This file says when the daemon collects its garbage. A collection during an election can cost a lease: it takes as much
// CPU time as a small quota allows in a period. It also stops all processors twice, and on a busy host each stop waits
// until the kernel has run every one of their threads. So the runtime gets room for a whole failover, and the daemon
// collects by itself afterwards, while the host has a core to spare.

const (
	// roomPercent is the collector's setting.
	roomPercent = 400
	// maxGarbage is how many bytes may be allocated before the daemon plans a collection.
	maxGarbage = 4 << 20
	// calmInterval outlasts the work that follows an election. It is out of step with the daemon's other timers, whose
	// work would make the host look busy.
	calmInterval = 3430 * time.Millisecond
)

// collectWhenCalm runs until ctx ends, unless GOGC is set. loadFile is /proc/loadavg.
func collectWhenCalm(ctx context.Context, loadFile string) {
	// [pauseCollector] restores the earlier setting after resumeTime, and would overwrite a change before then.
	if os.Getenv("GOGC") != "" || !wait.Sleep(ctx, 2*resumeTime) {
		return
	}
	debug.SetGCPercent(roomPercent)
	allocated := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	collected := uint64(0)
	isDue := false // since the last round at least, because the work that has made the garbage may still go on
	for wait.Sleep(ctx, calmInterval) {
		metrics.Read(allocated)
		now := allocated[0].Value.Uint64()
		if isDue && isCalm(loadFile) {
			debug.FreeOSMemory()
			collected = now
		}
		isDue = now-collected >= maxGarbage
	}
}

// isCalm reports whether no thread on this host waits for a core (proc_loadavg(5)).
func isCalm(loadFile string) bool {
	text, _ := os.ReadFile(loadFile) // an empty text is no match
	var average float64
	var runnable int
	_, err := fmt.Sscanf(string(text), "%f %f %f %d/", &average, &average, &average, &runnable)
	return err == nil && runnable <= runtime.NumCPU()
}

// pauseCollector turns the garbage collector off for resumeTime. It does not block.
func pauseCollector() {
	percent := debug.SetGCPercent(-1)
	time.AfterFunc(resumeTime, func() { debug.SetGCPercent(percent) })
}
