package simulate

import (
	"fmt"
	"syscall"
	"time"
)

// seedTimeout is a CPU time that no seed should take, and the real time for which one may make no progress.
const seedTimeout = 20 * time.Minute

// watchProgress panics if a seed blocks or spins before ended is closed. Real time alone would not tell: `make verify`
// leaves the simulator only the CPU time that the other stages do not need.
func watchProgress(seed uint64, ended <-chan struct{}) {
	began := cpuTime()
	for {
		before := cpuTime()
		select {
		case <-ended:
			return
		case <-time.After(seedTimeout):
		}
		switch now := cpuTime(); {
		case now-before < time.Second:
			panic(fmt.Sprintf("seed %d stalls: somebody holds a sync.Mutex while virtual time should pass, see package simulate", seed))
		case now-began > seedTimeout:
			panic(fmt.Sprintf("seed %d has not ended after %s of CPU time", seed, seedTimeout))
		}
	}
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
