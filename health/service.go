package health

import (
	"context"
	"time"
)

// startInterval caps a check's interval during its start period, so that a long
// interval does not delay detecting that the service is up.
const startInterval = time.Second

// Service is the service that the holder checks test.
type Service struct {
	// ID is echoed in [ServiceVerdict].
	ID int
	// Started is when the service was started. Start periods count from then.
	Started time.Time
	// Up makes the service count as up until a check fails. Otherwise every check
	// must succeed once first.
	Up bool
}

// ServiceVerdict is the combined result of the holder checks. While the service
// is starting, Up is false and Failure is empty.
type ServiceVerdict struct {
	// ID is the ID of the [Service]; 0 while the holder checks are not running.
	ID int
	// Up reports whether every holder check is healthy.
	Up bool
	// Failure names the unhealthy holder checks, with the reason of each.
	Failure string
	// Drill reports whether [Monitor.Fail] is the only cause of Failure.
	Drill bool
}

// holderSession is a holder session: one call of [Monitor.RunHolderChecks].
type holderSession struct {
	Service
	ctx   context.Context //nolint:containedctx // Run starts checks that end with the call
	ended []chan struct{} // one for each started check; guarded by Monitor.mu
}

// RunHolderChecks enables the checks with [Check.Holder] until ctx is done. It
// then kills their runs in progress and waits for them. Calls must not overlap.
func (m *Monitor) RunHolderChecks(ctx context.Context, s Service) {
	h := &holderSession{Service: s, ctx: ctx}
	m.setSession(h)
	<-ctx.Done()
	m.setSession(nil)
	m.mu.Lock()
	ended := h.ended // a check started later sees that ctx is done and does not run
	m.mu.Unlock()
	for _, check := range ended {
		<-check
	}
}

func (m *Monitor) setSession(h *holderSession) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.session = h
	m.wake()
}

// checkContext returns the context for w's runs. For a holder check on a standby it is
// already cancelled.
func (m *Monitor) checkContext(ctx context.Context, w *checkState) context.Context {
	if w.session == nil {
		ctx, w.end = context.WithCancel(ctx)
		if w.runner.check.Holder {
			w.end()
		}
		return ctx
	}
	held, cancel := context.WithCancel(w.session.ctx)
	stop := context.AfterFunc(ctx, cancel)
	w.end = func() {
		stop()
		cancel()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	w.session.ended = append(w.session.ended, w.ended)
	return held
}

// inStartPeriod reports whether a run that started at began falls within w's
// start period.
func (w *checkState) inStartPeriod(began time.Time) bool {
	return w.session != nil && began.Before(w.session.Started.Add(w.runner.check.StartPeriod))
}

// serviceVerdict combines the results of h's holder checks.
func serviceVerdict(h *holderSession, all []*checkState) ServiceVerdict {
	if h == nil {
		return ServiceVerdict{}
	}
	v := ServiceVerdict{ID: h.ID, Up: true}
	var failed []Result
	drills := 0
	for _, w := range all {
		if w.session != h {
			continue
		}
		v.Up = v.Up && w.result.Healthy && !w.result.Starting
		if !w.result.Healthy {
			failed = append(failed, w.result)
			if w.drilled {
				drills++
			}
		}
	}
	v.Failure = reasons(failed)
	v.Drill = drills > 0 && drills == len(failed)
	return v
}

// SetRestarts names the function that returns when the service was last restarted: now while it restarts,
// and zero if never. A restart begins a new start period for the holder checks other than [Own] ones.
// Call SetRestarts before Run.
func (m *Monitor) SetRestarts(restarted func(context.Context) time.Time) { m.restarted = restarted }

// excuses reports whether a restart of the service explains why a run of w has failed. passed is when the
// last successful run began.
func (m *Monitor) excuses(ctx context.Context, w *checkState, passed, began time.Time) bool {
	if own, isOwn := w.runner.check.Probe.(Own); (isOwn && !own.OfService) || w.session == nil || m.restarted == nil {
		return false
	}
	at := m.restarted(ctx)
	return passed.Before(at) && began.Before(at.Add(w.runner.check.StartPeriod))
}
