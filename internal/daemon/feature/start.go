package feature

import (
	"context"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"
)

// readyTimeout is how long the readiness notification waits for tasks. systemd
// waits only 90 s (DefaultTimeoutStartSec=), and a check may take an hour.
const readyTimeout = 10 * time.Second

// Start starts the features in running, and calls notify when all are ready or after readyTimeout.
func (l List) Start(ctx context.Context, running *errgroup.Group, log *zap.Logger, notify func()) {
	var starting []string
	ready := make(chan string, len(l))
	for _, f := range l {
		switch {
		case f.Start != nil:
			starting = append(starting, f.Name)
			running.Go(func() error { return f.Start(ctx, sync.OnceFunc(func() { ready <- f.Name })) })
		case f.Run != nil:
			running.Go(func() error { return f.Run(ctx) })
		}
	}
	running.Go(func() error {
		limit := time.After(readyTimeout)
		for len(starting) > 0 {
			select {
			case name := <-ready:
				starting = slices.DeleteFunc(starting, func(other string) bool { return other == name })
			case <-limit:
				log.Warn("some tasks are not ready yet; reporting readiness anyway", zap.Strings("waiting for", starting))
				starting = nil
			case <-ctx.Done():
				return nil
			}
		}
		notify()
		return nil
	})
}
