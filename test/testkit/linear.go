package testkit

import (
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const (
	sizeRatio    = 32 // of the two inputs; if the cost is quadratic, it is also that of the costs per item
	maxGrowth    = 4  // of the cost per item, which caches and the garbage collector raise too
	costRuns     = 3
	smallRepeats = 8 // in one run, so that the small input too outgrows the processor's caches

	strayBytes = 1 << 20 // what other goroutines may allocate meanwhile
)

// Linear fails the test unless the cost of some work grows about in proportion to its input. prepare returns the work
// for n items, and is called with size and with a fraction of it. size must be so large that a loop within a loop would
// take most of the time.
//
// One cost is the least CPU time of the calling thread in a few runs, so neither the machine's speed nor its load
// matters, and work on other goroutines does not count. The other is the memory that the process allocates, so the
// test must not be parallel.
func Linear(t testing.TB, size int, prepare func(n int) (work func())) {
	t.Helper()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	ballast := make([]byte, 64<<20) // or else only the large input would cause garbage collections
	defer runtime.KeepAlive(ballast)
	smallWork, largeWork := prepare(size/sizeRatio), prepare(size)
	small := measure(t, smallWork, smallRepeats)
	for range costRuns - 1 {
		small = small.least(measure(t, smallWork, smallRepeats))
	}
	large := measure(t, largeWork, 1)
	for run := 1; run < costRuns && large.outgrows(small); run++ { // further runs could only lower it
		large = large.least(measure(t, largeWork, 1))
	}
	report := t.Logf
	if large.outgrows(small) {
		report = t.Errorf
	}
	report("%d items cost %v and %d bytes, and %d cost %v and %d bytes; the cost per item may grow %d times",
		size/sizeRatio, small.cpu, small.bytes, size, large.cpu, large.bytes, maxGrowth)
}

// cost is that of one call.
type cost struct {
	cpu   time.Duration
	bytes uint64 // allocated
}

func (c cost) least(other cost) cost {
	return cost{min(c.cpu, other.cpu), min(c.bytes, other.bytes)}
}

func (c cost) outgrows(small cost) bool {
	return c.cpu > small.cpu*sizeRatio*maxGrowth || c.bytes > small.bytes*sizeRatio*maxGrowth+strayBytes
}

// measure returns the mean cost of some calls.
func measure(t testing.TB, work func(), repeats int) cost {
	t.Helper()
	runtime.GC()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	began := threadTime(t)
	for range repeats {
		work()
	}
	cpu := threadTime(t) - began
	runtime.ReadMemStats(&after)
	return cost{cpu / time.Duration(repeats), (after.TotalAlloc - before.TotalAlloc) / uint64(repeats)}
}

func threadTime(t testing.TB) time.Duration {
	t.Helper()
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now); err != nil {
		t.Fatal(err)
	}
	return time.Duration(now.Nano())
}
