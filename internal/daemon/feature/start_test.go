package feature

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/internal/wait"
)

func TestListIsReadyWhenAllFeaturesAreOrTakeTooLong(t *testing.T) {
	tests := map[string]struct {
		takes []time.Duration // until each task is ready
		want  time.Duration
	}{
		"all at once":        {[]time.Duration{0, 0}, 0},
		"one takes a while":  {[]time.Duration{0, time.Second, 0}, time.Second},
		"one takes for ever": {[]time.Duration{0, time.Hour}, readyTimeout},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				began, ready := time.Now(), make(chan time.Duration, 1)
				var tasks List
				for _, takes := range test.takes {
					tasks = append(tasks, Feature{Name: takes.String(), Start: func(ctx context.Context, ready func()) error {
						if wait.Sleep(ctx, takes) {
							ready()
						}
						<-ctx.Done()
						return nil
					}})
				}
				var g errgroup.Group
				tasks.Start(ctx, &g, zap.NewNop(), func() { ready <- time.Since(began) })
				if got := <-ready; got != test.want {
					t.Errorf("ready after %s, want %s", got, test.want)
				}
				cancel()
				_ = g.Wait()
			})
		})
	}
}
