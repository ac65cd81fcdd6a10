package main

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

func TestDaemonGetsEnoughProcessorsUnlessTheyAreSet(t *testing.T) {
	defer runtime.SetDefaultGOMAXPROCS()
	for variable, want := range map[string]int{"": minProcessors + 10, "1": 1} {
		t.Setenv("GOMAXPROCS", variable)
		runtime.GOMAXPROCS(1)
		if raiseProcessors(10, false); runtime.GOMAXPROCS(0) != want {
			t.Errorf("GOMAXPROCS=%s: %d processors, want %d", variable, runtime.GOMAXPROCS(0), want)
		}
	}
}

func TestProcessorsOfTheGroupsAreAddedAfterTheStartOfARestart(t *testing.T) {
	defer runtime.SetDefaultGOMAXPROCS()
	t.Setenv("GOMAXPROCS", "")
	runtime.GOMAXPROCS(1)
	synctest.Test(t, func(t *testing.T) {
		if raiseProcessors(10, true); runtime.GOMAXPROCS(0) != minProcessors {
			t.Errorf("at the start: %d processors, want %d", runtime.GOMAXPROCS(0), minProcessors)
		}
		time.Sleep(resumeTime)
		if synctest.Wait(); runtime.GOMAXPROCS(0) != minProcessors+10 {
			t.Errorf("after the start: %d processors, want %d", runtime.GOMAXPROCS(0), minProcessors+10)
		}
	})
}
