package simulate

import (
	"runtime"
	"runtime/debug"
	"testing"
)

// TestMain runs the tests on one thread, since a bubble's goroutines take turns anyway and a second thread mostly spins.
// They can't run in parallel in one process: the seeded sources of random numbers are global, see setRandom.
func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(800) // little is live, much is garbage
	m.Run()
}
