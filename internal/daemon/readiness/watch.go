package readiness

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/wait"
)

// This file looks on this host for what would spoil a failover to it, and adds that to the host's readiness
// report.
//
// The findings are only reported. Unlike a [hostreport.Probe], they do not change how the election ranks this host,
// because they foresee a start that has not been tried.

// watch repeats a look at this host, and keeps the result for the report.
type watch struct {
	interval time.Duration
	look     func(context.Context) hostreport.SelfCheck
	last     atomic.Pointer[hostreport.SelfCheck]
}

// run looks at intervals until ctx is done. It does not wait for a look to end, which may hang on a file system.
func (w *watch) run(ctx context.Context) error {
	go w.repeat(ctx)
	<-ctx.Done()
	return nil
}

// repeat reports a finding only once two looks in a row have it, since a package upgrade removes files for a moment.
func (w *watch) repeat(ctx context.Context) {
	var suspected []hostreport.Problem
	for {
		seen := w.look(ctx)
		// The findings are copied before the new ones are withheld, so that the next look can confirm them.
		found := slices.Clone(seen.Findings)
		seen.Findings = slices.DeleteFunc(seen.Findings, func(p hostreport.Problem) bool {
			isSame := func(earlier hostreport.Problem) bool { return earlier.Code == p.Code && earlier.Subject == p.Subject }
			return !slices.ContainsFunc(suspected, isSame)
		})
		w.last.Store(&seen)
		suspected = found
		pause := w.interval
		if len(suspected) > 0 {
			pause /= 5 // so that the confirmation, and later the repair, soon shows
		}
		if !wait.Sleep(ctx, wait.Coalesced(pause)) {
			return
		}
	}
}

// result returns what the last look has found; the zero value before the first.
func (w *watch) result() hostreport.SelfCheck {
	if seen := w.last.Load(); seen != nil {
		return *seen
	}
	return hostreport.SelfCheck{}
}

// verify adds the result to a report.
func (w *watch) verify(p *hostreport.Part) { p.SelfCheck.Add(w.result()) }
