package daemon

import (
	"context"
	"slices"
	"sync"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/health"
)

// task is a long-running part of a session that runs until its context is done.
// It calls ready once other parts may rely on it.
type task struct {
	name string
	run  func(ctx context.Context, ready func()) error
}

func (g *group) tasks() []task {
	return []task{
		{"election", readyAtStart(g.elect)},
		{"operators", readyAtStart(func(ctx context.Context) error { return g.cfg.Serve(ctx, g.api()) })},
		{"kernel", g.cfg.Kernel.Watch},
		{"checks", g.runChecks},
		{"rivals", readyAtStart(g.conflicts.Run)},
		{"vacancy", readyAtStart(g.watchVacancy)},
		{"taken VIPs", readyAtStart(g.watchTaken)},
		{"announcements", readyAtStart(g.runAnnouncer)},
		{"end-to-end check", readyAtStart(g.runEndToEnd)},
		{"service port", readyAtStart(g.watchServicePort)},
		{"relay", readyAtStart(g.relay.Run)},
		{"inherited", readyAtStart(g.runTickles)},
		{"scripts", readyAtStart(g.watchScripts)},
		{"units", readyAtStart(g.units.Run)},
		{"unit audit", readyAtStart(g.auditUnits)},
		{"proofs", readyAtStart(g.dirty.Run)},
		{"cloud", readyAtStart(g.cloud.Run)},
		{"drills", readyAtStart(g.drills.Run)},
		{"witness log", readyAtStart(witnessLog{&g.cfg, g.node}.watch)},
		{"appointment", readyAtStart(g.runScheduledTransfer)},
		{"grants", readyAtStart(g.watchGrants)},
		{"spread", readyAtStart(g.wakeSpreader)},
		{"placement", readyAtStart(g.followGrants)},
	}
}

// readyAtStart adapts run into a task that is ready immediately.
func readyAtStart(run func(context.Context) error) func(context.Context, func()) error {
	return func(ctx context.Context, ready func()) error {
		ready()
		return run(ctx)
	}
}

// readyTimeout is how long the readiness notification waits for tasks. systemd
// waits only 90 s (DefaultTimeoutStartSec=), and a check may take an hour.
const readyTimeout = 10 * time.Second

// start starts the tasks in running, and notifies the service manager when all
// are ready or after readyTimeout.
func (g *group) start(ctx context.Context, running *errgroup.Group, tasks []task) {
	var starting []string
	ready := make(chan string, len(tasks))
	for _, t := range tasks {
		starting = append(starting, t.name)
		running.Go(func() error { return t.run(ctx, sync.OnceFunc(func() { ready <- t.name })) })
	}
	running.Go(func() error {
		for limit := time.After(readyTimeout); len(starting) > 0; {
			select {
			case name := <-ready:
				starting = slices.DeleteFunc(starting, func(other string) bool { return other == name })
			case <-limit:
				g.cfg.Log.Warn("some tasks are not ready yet; reporting readiness anyway", zap.Strings("waiting for", starting))
				starting = nil
			case <-ctx.Done():
				return nil
			}
		}
		g.cfg.Notify(systemd.SdNotifyReady)
		return nil
	})
}

// runChecks runs the checks. It is ready when each check but the holder checks has run once.
func (g *group) runChecks(ctx context.Context, ready func()) error {
	return g.cfg.Monitor.Run(ctx, func(v health.Verdict) {
		if v.Known {
			g.agent.Report(healthChanged(v))
		}
		if !slices.ContainsFunc(v.Checks, func(r health.Result) bool { return !r.Known && !r.Holder }) {
			ready()
		}
	})
}
