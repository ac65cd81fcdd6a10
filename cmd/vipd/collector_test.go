package main

import (
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"testing/synctest"
	"time"
)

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

func TestGarbageIsCollectedOnlyAfterTheWorkAndOnACalmHost(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	t.Setenv("GOGC", "")
	forced := func() uint64 {
		sample := []metrics.Sample{{Name: "/gc/cycles/forced:gc-cycles"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	for load, want := range map[string]bool{"9.10 9.20 9.30 1/200 4711": true, "0.10 0.20 0.30 9999/20000 4711": false, "": false} {
		synctest.Test(t, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "loadavg")
			if err := os.WriteFile(file, []byte(load), 0o600); err != nil {
				t.Fatal(err)
			}
			before := forced()
			go collectWhenCalm(t.Context(), file)
			runtime.KeepAlive(make([]byte, maxGarbage))
			if time.Sleep(5 * time.Second); forced() > before {
				t.Errorf("with the load %q, it has collected as soon as it found the garbage", load)
			}
			time.Sleep(5 * time.Second)
			if got := forced() > before; got != want {
				t.Errorf("with the load %q, it has collected: %t", load, got)
			}
		})
	}
}
