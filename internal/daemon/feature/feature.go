// Package feature is the interface between the daemon and its parts. Start-up, reloads, the status, the failover
// readiness and the metrics all go through one [List], so none of them can miss a part.
package feature

import (
	"context"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// Feature is one part of a group or of the host. Each function may be nil. Only Run and Start may block.
type Feature struct {
	Name string

	// Run runs until ctx is done. An error ends the group.
	Run func(ctx context.Context) error
	// Start replaces Run for a feature that is not ready at once. It calls ready when others may rely on it.
	Start func(ctx context.Context, ready func()) error

	// Route registers the handlers of the feature's calls between hosts.
	Route func(*rpc.Router)

	// Configure applies a changed configuration. active is the part of want that is in effect, given the grants.
	Configure func(want, active *config.Config)
	// Checks returns the feature's own health checks under a configuration.
	Checks func(*config.Config) []health.Check

	// Diagnose returns the problems that do not follow from the rest of the status.
	Diagnose func(cluster.Status) []diag.Diagnostic
	// Describe and Measure fill in the feature's fields of the status and the metrics.
	Describe func(cluster.Status, *control.Status)
	Measure  func(cluster.Status, *control.Scrape)

	// Verify fills in the feature's fields of this host's readiness report.
	Verify func(*hostreport.Part)
	// Obstacles returns what may keep this host from serving after a failover.
	Obstacles func() []hostreport.Problem
}

// Local adapts a function to [Feature.Diagnose] that does not need the status.
func Local(f func() []diag.Diagnostic) func(cluster.Status) []diag.Diagnostic {
	return func(cluster.Status) []diag.Diagnostic { return f() }
}

// Doubt returns an obstacle that may turn out to be none. why continues a sentence about the host.
func Doubt(host, why string) []hostreport.Problem {
	return []hostreport.Problem{{Diagnostic: diag.FailoverUnverified(host, host+" "+why), Effect: hostreport.Doubt}}
}

// List is the features of a group or of the host. Its methods call them in order.
type List []Feature

// Route calls each [Feature.Route].
func (l List) Route(r *rpc.Router) {
	for _, f := range l {
		if f.Route != nil {
			f.Route(r)
		}
	}
}

// Configure calls each [Feature.Configure].
func (l List) Configure(want, active *config.Config) {
	for _, f := range l {
		if f.Configure != nil {
			f.Configure(want, active)
		}
	}
}

// Checks calls each [Feature.Checks].
func (l List) Checks(c *config.Config) (all []health.Check) {
	for _, f := range l {
		if f.Checks != nil {
			all = append(all, f.Checks(c)...)
		}
	}
	return all
}

// Diagnose calls each [Feature.Diagnose].
func (l List) Diagnose(s cluster.Status) (all []diag.Diagnostic) {
	for _, f := range l {
		if f.Diagnose != nil {
			all = append(all, f.Diagnose(s)...)
		}
	}
	return all
}

// Describe calls each [Feature.Describe].
func (l List) Describe(s cluster.Status, status *control.Status) {
	for _, f := range l {
		if f.Describe != nil {
			f.Describe(s, status)
		}
	}
}

// Measure calls each [Feature.Measure].
func (l List) Measure(s cluster.Status, scrape *control.Scrape) {
	for _, f := range l {
		if f.Measure != nil {
			f.Measure(s, scrape)
		}
	}
}

// Verify calls each [Feature.Verify].
func (l List) Verify(part *hostreport.Part) {
	for _, f := range l {
		if f.Verify != nil {
			f.Verify(part)
		}
	}
}

// Obstacles calls each [Feature.Obstacles].
func (l List) Obstacles() (all []hostreport.Problem) {
	for _, f := range l {
		if f.Obstacles != nil {
			all = append(all, f.Obstacles()...)
		}
	}
	return all
}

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
