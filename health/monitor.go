package health

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/wait"
)

// Monitor runs checks and combines their results.
type Monitor struct {
	log            *zap.Logger
	try            attempt
	env            func() []string                 // see SetEnvironment; may be nil
	restarted      func(context.Context) time.Time // see SetRestarts; may be nil
	holding        func() bool                     // see SetHolding; may be nil
	linkTolerance  func() time.Duration            // see SetLinkTolerance; may be nil
	shared         *Shared                         // see Share
	changed        wait.Signal                     // signals Run to apply new checks
	states         []*checkState                   // owned by the Run goroutine; nil before the first checks
	appliedSession *holderSession                  // the holder session last applied; owned by the Run goroutine
	drill          atomic.Pointer[drill]
	suspension     suspension
	resumed        []Result // see Resume; nil once the first checks are applied

	mu      sync.Mutex
	checks  []Check        // see Set
	session *holderSession // nil unless the holder checks should run
	verdict Verdict
}

// checkState is the runtime state of a check.
type checkState struct {
	reported     reportedReason
	state        riseFall
	result       Result
	runner       runner
	session      *holderSession // nil unless this is a running holder check
	passed       bool           // a run has succeeded, which ends the start period
	failingSince time.Time      // start of the current series of failed runs; zero after a success
	drilled      bool           // the last failure was injected by a drill
	end          context.CancelFunc
	ended        chan struct{} // closed when the last run has finished
}

// outcome is the result of one run of a check.
type outcome struct {
	of      *checkState
	ended   time.Time
	took    time.Duration
	output  string
	err     error // why the run failed
	excused bool  // a restart of the service explains err
}

// NewMonitor returns a Monitor of checks. The checks start with Run.
func NewMonitor(checks []Check, log *zap.Logger) *Monitor {
	m := &Monitor{log: log, changed: wait.NewSignal(), shared: new(Shared)}
	m.try = m.runProbe
	results := make([]Result, len(checks))
	for i, c := range checks {
		results[i] = Result{Name: c.Name, Weight: c.Weight, Exclusive: c.Exclusive, Holder: c.Holder, Standby: c.Holder, Healthy: c.Holder}
	}
	m.verdict = summarize(results)
	m.Set(checks)
	return m
}

// Set replaces the checks; Run applies them asynchronously. An unchanged check
// continues undisturbed. A changed check keeps the state of the old check with
// the same name. A check added while Run is running has no effect at first: it
// counts as healthy until it has failed Fall times in a row or, with a positive
// Weight, as unhealthy until it has succeeded. But a new check never makes a
// host eligible: it counts as unhealthy until its first run if the host is
// unhealthy, or if the check is exclusive and the host is a standby.
func (m *Monitor) Set(checks []Check) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.checks = slices.Clone(checks)
	m.wake()
}

// Checks returns the checks of the last [Monitor.Set].
func (m *Monitor) Checks() []Check {
	checks, _ := m.desired()
	return slices.Clone(checks)
}

// wake signals Run to apply pending changes.
func (m *Monitor) wake() {
	m.changed.Send()
}

// desired returns the checks from the last Set, and the current holder session.
func (m *Monitor) desired() ([]Check, *holderSession) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.checks, m.session
}

// SetEnvironment adds variables to the environment of scripts: the result of
// env, which is called for each run, and the check's name as VIPD_CHECK. Call
// it before Run.
func (m *Monitor) SetEnvironment(env func() []string) {
	m.env = env
}

// SetHolding names the function that reports whether this host is the holder, see [Monitor.Set]. Call it
// before Run.
func (m *Monitor) SetHolding(holding func() bool) { m.holding = holding }

// presumesHealthy reports whether a check that is added to a running Monitor counts as healthy before its first run.
func (m *Monitor) presumesHealthy(c Check) bool {
	switch v := m.Verdict(); {
	case c.Weight != 0:
		return c.Weight < 0
	case c.Exclusive:
		return v.Excluded == "" && m.holding != nil && m.holding()
	default:
		return v.Healthy
	}
}

// runProbe makes one run of a check.
func (m *Monitor) runProbe(ctx context.Context, c Check, out io.Writer) error {
	if script, ok := c.Probe.(Script); ok {
		return script.runWith(ctx, m.environment(c), c.Timeout, out)
	}
	return try(ctx, c, out)
}

// environment returns the variables that the script of c gets now; nil for another probe.
func (m *Monitor) environment(c Check) []string {
	if _, isScript := c.Probe.(Script); !isScript || m.env == nil {
		return nil
	}
	return append(m.env(), "VIPD_CHECK="+c.Name)
}

// RunInstead makes the Monitor call f instead of starting probes, for
// simulations. Checks then need no Probe. f must return promptly once ctx is
// done. Call RunInstead before Run.
func (m *Monitor) RunInstead(f func(ctx context.Context, c Check) error) {
	m.try = func(ctx context.Context, c Check, _ io.Writer) error { return f(ctx, c) }
}

// Verdict returns the current verdict. It does not block.
func (m *Monitor) Verdict() Verdict {
	m.mu.Lock()
	defer m.mu.Unlock()
	v := m.verdict
	v.Checks = slices.Clone(v.Checks)
	return v
}

// Run runs the checks, each for the first time immediately. When ctx is done,
// it kills the running checks and returns nil.
//
// Run calls report with the verdict at startup, after each Set, and whenever a
// check changes its state or its error. It does so on the calling goroutine and processes no
// results meanwhile, so report must not block. A Monitor runs only once.
func (m *Monitor) Run(ctx context.Context, report func(Verdict)) error {
	outcomes := make(chan outcome)
	var running sync.WaitGroup
	defer running.Wait()
	for {
		select {
		case <-m.changed:
			for _, begin := range m.applyChecks(ctx) {
				running.Go(func() { begin(outcomes) })
			}
			report(m.Verdict())
		case o := <-outcomes:
			if m.record(o) {
				report(m.Verdict())
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// applyChecks applies the pending checks. It returns a function to run for each check
// that is new, has changed, or belongs to a new start of the service.
func (m *Monitor) applyChecks(ctx context.Context) (begin []func(chan<- outcome)) {
	checks, h := m.desired()
	before := m.states
	starting := h != nil && !h.Up && (h != m.appliedSession || !serviceVerdict(h, before).Up)
	m.appliedSession = h
	m.states = make([]*checkState, 0, len(checks))
	for _, c := range checks {
		w := &checkState{result: Result{Name: c.Name, Holder: c.Holder}, runner: runner{check: c, try: m.try}, ended: make(chan struct{})}
		if c.Holder {
			w.session = h
		}
		var old *checkState
		if i := slices.IndexFunc(before, func(w *checkState) bool { return w.result.Name == c.Name }); i >= 0 {
			old = before[i]
			w.result.Timeouts = old.result.Timeouts
		}
		last, inherited := m.inherited(c)
		sameKind := old != nil && old.result.Holder == c.Holder && (old.result.excludes() || !c.excludes())
		continues := sameKind && old.session == w.session
		switch {
		case continues && old.runner.check.equals(c):
			m.states = append(m.states, old)
			continue
		case continues:
			w.state = old.state
			w.result = old.result
			w.passed = old.passed
		case c.Holder:
			w.state.known = true
			w.state.healthy = true
			w.result.Healthy = true
			w.result.Standby = h == nil
			w.result.Starting = starting
			if old != nil && old.drilled {
				m.drill.Store(nil) // the drill has moved the VIPs, which may come back immediately
			}
		case inherited:
			w.state.known = last.Known || last.Healthy
			w.state.healthy = last.Healthy
			w.state.failures = last.Failures
			w.result = last
		case (before != nil || m.resumed != nil) && m.presumesHealthy(c):
			w.state.known = true
			w.state.healthy = true
			w.result.Healthy = true
		}
		w.state.fall = max(c.Fall, 1)
		w.state.rise = max(c.Rise, 1)
		w.result.Weight = c.Weight
		w.result.Exclusive = c.Exclusive
		running := m.checkContext(ctx, w)
		m.states = append(m.states, w)
		begin = append(begin, func(outcomes chan<- outcome) { m.runLoop(running, w, old, outcomes) })
	}
	for _, w := range before {
		if !slices.Contains(m.states, w) {
			w.end()
		}
	}
	m.resumed = nil
	m.publish()
	return begin
}

// runLoop runs a check at its interval until ctx is done. It first waits for the
// last run of old, the check's previous version, if there is one.
func (m *Monitor) runLoop(ctx context.Context, w, old *checkState, outcomes chan<- outcome) {
	defer close(w.ended)
	defer w.end()
	command, leave := m.shared.join(w.runner.check.Probe)
	defer leave()
	if old != nil {
		<-old.ended
		w.runner.runs = old.runner.runs
	}
	if command.probe != nil { // a run that hangs holds the other checks of the command back too
		w.runner.runs = &command.runs
	}
	r, end := w.runner.following(ctx)
	defer end()
	passing := false
	var passed time.Time
	var counted time.Time // a run that has begun by then is no news
	if old != nil || w.session != nil {
		counted = time.Now()
	}
	for ctx.Err() == nil {
		changed := r.changed()
		last := m.nextRun(ctx, command, r, counted)
		if last == nil {
			return
		}
		counted = last.began
		o := outcome{of: w, ended: last.ended, output: last.output, err: last.resultFor(r.check)}
		if o.err != nil && passing && m.awaitLink(ctx, r.check) {
			o.output, o.err = m.suspension.run(ctx, r)
			o.ended = time.Now()
		}
		passing = o.err == nil
		o.took = o.ended.Sub(last.began)
		o.excused = o.err != nil && m.excuses(ctx, w, passed, last.began)
		if ctx.Err() != nil {
			return // a cancelled run says nothing about the service
		}
		select {
		case outcomes <- o:
		case <-ctx.Done():
			return
		}
		var sooner <-chan time.Time
		if o.err == nil {
			passed = last.began
		} else if o.excused || (passed.IsZero() && w.inStartPeriod(last.began)) {
			sooner = time.After(time.Until(last.began.Add(startInterval)))
		}
		select {
		case <-time.After(time.Until(last.next)):
		case <-changed:
		case <-sooner:
		case <-ctx.Done():
			return
		}
	}
}

// record records an outcome and reports whether the verdict is to be reported. Outcomes
// of replaced checks are ignored.
func (m *Monitor) record(o outcome) (changed bool) {
	if !slices.Contains(m.states, o.of) {
		return false
	}
	w := o.of
	j := &w.state
	r := &w.result
	d := m.drill.Load()
	injected := d.fails(r.Name, o.ended)
	if injected {
		o.err = errDrill
	}
	w.passed = w.passed || o.err == nil
	if o.err == nil {
		w.failingSince = time.Time{}
	} else if w.failingSince.IsZero() {
		w.failingSince = o.ended.Add(-o.took)
	}
	if injected || (!o.excused && (w.passed || !w.inStartPeriod(o.ended.Add(-o.took)))) {
		changed = j.add(o.err == nil)
	}
	if o.err != nil {
		changed = changed || (!j.healthy && w.drilled != injected)
		w.drilled = injected
	}
	r.Starting = r.Starting && !w.passed && j.healthy
	changed = changed || (!r.Known && !r.Starting)
	if injected && !j.healthy {
		d.markUnhealthy(o.ended)
	}
	r.Known = !r.Starting
	r.Healthy = j.healthy
	r.Failures = j.failures
	r.Last = o.ended
	r.Took = o.took
	r.Output = o.output
	r.Reason = reason(o.err)
	if _, late := errors.AsType[timeoutError](o.err); late {
		r.Timeouts++
	}
	if changed {
		r.Since = o.ended
		level := zap.InfoLevel
		if !r.Healthy && !r.Exclusive {
			level = zap.WarnLevel
		}
		fields := []zap.Field{zap.String("check", r.Name), zap.Bool("healthy", r.Healthy), zap.String("reason", r.Reason), zap.String("output", r.Output)}
		if o.err != nil {
			fields = append(fields, zap.Duration("failing_for", o.ended.Sub(w.failingSince).Round(time.Millisecond)))
		}
		events.CheckChanged.Log(m.log, level, fields...)
	}
	m.publish()
	return w.reported.isDue(*r, changed)
}

// publish recomputes the verdict from the current results.
func (m *Monitor) publish() {
	results := make([]Result, 0, len(m.states))
	for _, w := range m.states {
		results = append(results, w.result)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	known := m.verdict.Known // a check that is added later counts as healthy or unhealthy at once
	m.verdict = summarize(results)
	m.verdict.Known = m.verdict.Known || known
	m.verdict.OnlyLinks = !m.verdict.Healthy && m.onlyLinksFail()
	m.verdict.Drill = !m.verdict.Healthy && m.onlyDrillFails()
	m.verdict.Service = serviceVerdict(m.appliedSession, m.states)
}
