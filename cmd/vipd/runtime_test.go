package main

import (
	"runtime"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"
)

func TestDaemonGetsEnoughProcessorsUnlessTheyAreSet(t *testing.T) {
	defer runtime.SetDefaultGOMAXPROCS()
	for variable, want := range map[string]int{"": minProcessors, "1": 1} {
		t.Setenv("GOMAXPROCS", variable)
		runtime.GOMAXPROCS(1)
		if tuneRuntime(false); runtime.GOMAXPROCS(0) != want {
			t.Errorf("GOMAXPROCS=%s: %d processors, want %d", variable, runtime.GOMAXPROCS(0), want)
		}
	}
}

func TestGarbageCollectionResumesAfterARestart(t *testing.T) {
	t.Setenv("GOMAXPROCS", "2")
	defer debug.SetGCPercent(debug.SetGCPercent(150))
	synctest.Test(t, func(t *testing.T) {
		tuneRuntime(true)
		during := debug.SetGCPercent(-1)
		time.Sleep(time.Second)
		if after := debug.SetGCPercent(150); during != -1 || after != 150 {
			t.Errorf("GOGC is %d during the restart, and %d afterwards", during, after)
		}
	})
}
