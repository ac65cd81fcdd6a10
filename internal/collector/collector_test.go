package collector

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

func TestCollectorIsOffAfterARequestAndForHalfOfTheTimeAtMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const configured = 70
		var percent atomic.Int64
		percent.Store(configured)
		requests := wait.NewSignal()
		ctx, stop := context.WithCancel(t.Context())
		go run(ctx, requests, func(p int) int { return int(percent.Swap(int64(p))) })
		if time.Sleep(time.Minute); percent.Load() != configured {
			t.Fatal("the collector is off without a request")
		}
		const samples = 1000
		off := 0
		for i := range samples {
			requests.Send()
			if synctest.Wait(); percent.Load() == -1 {
				off++
			} else if i == 0 {
				t.Error("the first request has no effect")
			}
			time.Sleep(11 * time.Millisecond)
		}
		if off < samples*4/10 || off > samples*55/100 {
			t.Errorf("under constant requests, the collector was off in %d of %d samples", off, samples)
		}
		stop()
		if synctest.Wait(); percent.Load() != configured {
			t.Errorf("GOGC is %d afterwards, want %d", percent.Load(), configured)
		}
	})
}
