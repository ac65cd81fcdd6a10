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

// This file says when the daemon collects its garbage. With many groups a collection can cost a lease: it stops all
// processors twice, and on a busy host each stop waits until the kernel has run every one of their threads. So the
// runtime gets room for a whole failover, and the daemon collects by itself while the host has a core to spare.

const (
	// manyGroups is the number of named groups from which that applies.
	manyGroups = 4
	// manyGroupsPercent is the collector's setting then.
	manyGroupsPercent = 400
	// maxGarbage is how many bytes may be allocated on a calm host before the next collection.
	maxGarbage = 4 << 20
	// calmInterval is out of step with the daemon's other timers, whose work would make the host look busy.
	calmInterval = 430 * time.Millisecond
)

// collectWhenCalm runs until ctx ends, unless the groups are few or GOGC is set. loadFile is /proc/loadavg.
func collectWhenCalm(ctx context.Context, groups int, loadFile string) {
	// [pauseCollector] restores the earlier setting after resumeTime, and would overwrite a change before then.
	if groups < manyGroups || os.Getenv("GOGC") != "" || !wait.Sleep(ctx, 2*resumeTime) {
		return
	}
	debug.SetGCPercent(manyGroupsPercent)
	allocated := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	collected := uint64(0)
	for wait.Sleep(ctx, calmInterval) {
		metrics.Read(allocated)
		if now := allocated[0].Value.Uint64(); now-collected >= maxGarbage && isCalm(loadFile) {
			debug.FreeOSMemory()
			collected = now
		}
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
