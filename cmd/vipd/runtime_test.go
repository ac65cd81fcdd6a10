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
		if raiseProcessors(10); runtime.GOMAXPROCS(0) != want {
			t.Errorf("GOMAXPROCS=%s: %d processors, want %d", variable, runtime.GOMAXPROCS(0), want)
		}
	}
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
		if time.Sleep(collectorPause / 2); percent() == 150 {
			t.Error("the collector is not paused")
		}
		if time.Sleep(collectorPause); percent() != 150 {
			t.Errorf("GOGC stays at %d", percent())
		}
	})
}
