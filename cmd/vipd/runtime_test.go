package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"
)

func TestDaemonGetsEnoughProcessorsUnlessTheyAreSet(t *testing.T) {
	defer runtime.SetDefaultGOMAXPROCS()
	for variable, want := range map[string]int{"": minProcessors, "1": 1} {
		t.Setenv("GOMAXPROCS", variable)
		runtime.GOMAXPROCS(1)
		if raiseProcessors(); runtime.GOMAXPROCS(0) != want {
			t.Errorf("GOMAXPROCS=%s: %d processors, want %d", variable, runtime.GOMAXPROCS(0), want)
		}
	}
}

func TestGarbageCollectionResumesAfterARestart(t *testing.T) {
	t.Setenv("GOMAXPROCS", "2")
	defer debug.SetGCPercent(debug.SetGCPercent(150))
	percent := func() uint64 {
		sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	tuneRuntime(t.Context(), true)
	for _, configured := range []bool{false, true} {
		for end := time.Now().Add(time.Minute); (percent() == 150) != configured; time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("GOGC stays at %d", percent())
			}
		}
	}
}
