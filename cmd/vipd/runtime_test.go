package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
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

func TestGarbageCollectionResumesAfterARestart(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(150))
	percent := func() uint64 {
		sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	synctest.Test(t, func(t *testing.T) {
		pauseCollector()
		if time.Sleep(resumeTime / 2); percent() == 150 {
			t.Error("the collector is not paused")
		}
		if time.Sleep(resumeTime); percent() != 150 {
			t.Errorf("GOGC stays at %d", percent())
		}
	})
}
