package ocf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/overtime"
	"github.com/vipd/vipd/internal/program"
)

// Phase is what is known about a resource.
type Phase int

// The phases. In all but Stopped, the resource may run.
const (
	Unknown Phase = iota // not probed yet
	Starting
	Running
	Failed // neither running properly nor stopped
	Stopped
)

// Status is the result of the last action on a resource.
type Status struct {
	Phase Phase
	// Err is what the agent has said, unless the resource runs properly. In the phase Running, it is degraded.
	Err error
	// Unusable says that the agent cannot run the resource here. Missing says that an earlier item may provide
	// what it lacks, such as a program on a shared volume.
	Unusable, Missing bool
	// Silence is why the monitor could not be run. The other fields are then from before.
	Silence error
	// Owed says that the resource was started or seen running, and has not been stopped since.
	Owed bool
	// Failure is why its last stop has failed.
	Failure string
	// Confirming says that a confirmation waits for the next monitor, see [Set.Confirm].
	Confirming bool
}

// Instance is a resource on this host. It runs one action at a time.
type Instance struct {
	set  *Set
	turn chan struct{} // semaphore: held during a series of actions
	runs program.Runner

	resource  *Resource
	meta      *Metadata     // nil until it has been read and fits the resource
	active    bool          // it was started or seen running, and has not been stopped since
	failure   string        // why the last stop has failed, until it is seen stopped or is started
	confirmed bool          // see [Set.Confirm]
	ran       bool          // it was started or seen running in this process
	excused   bool          // it was never seen running, and its stop has succeeded although its probe fails
	starting  time.Duration // see [Record]
	settles   time.Time     // when that has passed
	status    Status
	monitored time.Time
	probed    time.Time          // when the last monitor with a result began
	wanted    time.Time          // a monitor is due unless one has begun since
	interrupt context.CancelFunc // ends the recurring monitor that runs
	next      chan struct{}      // closed at the next change
}

// retryInterval is the pause before an action is repeated that could not be run.
const retryInterval = time.Second

// change calls f under the lock, and publishes the result.
func (i *Instance) change(f func()) {
	i.set.mu.Lock()
	defer i.set.mu.Unlock()
	f()
	i.set.save()
	i.wake()
}

func (i *Instance) wake() {
	close(i.next)
	i.next = make(chan struct{})
}

// view is a copy of an instance's state.
type view struct {
	resource                 *Resource
	timing                   Timing
	inspected, active, stuck bool
	confirmed                bool
	status                   Status
	due                      time.Time     // of the next monitor
	unsettled                time.Duration // how long a start may still take effect
	next                     <-chan struct{}
}

func (i *Instance) view() view {
	i.set.mu.Lock()
	defer i.set.mu.Unlock()
	v := view{resource: i.resource, inspected: i.meta != nil, active: i.active, stuck: i.failure != "", confirmed: i.confirmed, status: i.status, next: i.next}
	v.unsettled = max(0, time.Until(i.settles))
	v.status.Owed = i.active
	v.status.Failure = i.failure
	v.status.Confirming = i.confirmed && i.failure != ""
	v.timing = (Metadata{}).Timing(i.resource)
	if v.inspected {
		v.timing = i.meta.Timing(i.resource)
	}
	v.due = i.monitored.Add(v.timing.Interval)
	if i.status.Silence != nil {
		v.due = i.monitored.Add(retryInterval)
	} else if i.probed.Before(i.wanted) {
		v.due = i.wanted
	}
	return v
}

// Status returns what is known about the resource. It does not block.
func (i *Instance) Status() Status { return i.view().status }

// StoppedSince reports whether a monitor that began at or after a time has found the resource stopped. If none has run, it
// makes one due. It does not block.
func (i *Instance) StoppedSince(since time.Time) bool {
	i.set.mu.Lock()
	defer i.set.mu.Unlock()
	i.want(since)
	return !i.probed.Before(since) && i.status.Phase == Stopped && i.status.Silence == nil
}

// want makes a monitor due unless one has begun since that time. The caller holds the lock.
func (i *Instance) want(since time.Time) {
	if i.probed.Before(since) && i.wanted.Before(since) {
		i.wanted = since
		i.wake()
	}
}

// StopTime returns how long [Instance.Stop] may take, as far as it is known.
func (i *Instance) StopTime() time.Duration {
	v := i.view()
	total := v.unsettled + v.timing.Stop + 2*v.timing.Monitor
	if v.status.Phase == Starting {
		total += v.timing.Monitor
	}
	return total
}

// Watch monitors the resource until ctx is done, also while it is stopped. It calls report with the status once
// that is known, and after each action.
func (i *Instance) Watch(ctx context.Context, report func(Status)) {
	for ctx.Err() == nil {
		v := i.view()
		if v.status.Phase != Unknown || v.status.Silence != nil {
			report(v.status)
		}
		select {
		case <-time.After(time.Until(v.due)):
			i.monitorIfDue(ctx)
		case <-v.next:
		case <-ctx.Done():
		}
	}
}

func (i *Instance) monitorIfDue(ctx context.Context) {
	select {
	case i.turn <- struct{}{}:
	case <-i.view().next: // a start or a stop has the turn, and its progress is to be reported
		return
	case <-ctx.Done():
		return
	}
	defer func() { <-i.turn }()
	if v := i.view(); !time.Now().Before(v.due) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		i.set.mu.Lock()
		i.interrupt = cancel
		i.set.mu.Unlock()
		i.monitor(ctx, !v.active || v.stuck)
	}
}

// inTurn calls f once no other action runs. It does not wait for a recurring monitor, which may hang.
func (i *Instance) inTurn(ctx context.Context, f func() error) error {
	for {
		i.set.mu.Lock()
		if i.interrupt != nil {
			i.interrupt()
		}
		i.set.mu.Unlock()
		select {
		case i.turn <- struct{}{}:
			defer func() { <-i.turn }()
			if err := i.awaitKilledStart(ctx); err != nil {
				return err
			}
			return f()
		case <-time.After(retryInterval / 10): // the monitor had only just got the turn
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// awaitKilledStart waits until the timeout of a start that was killed has passed. The caller has the turn.
func (i *Instance) awaitKilledStart(ctx context.Context) error {
	if left := i.view().unsettled; left > 0 {
		i.set.log.Warn("a start was interrupted and may still take effect, so the next action waits for its timeout",
			zap.String("unit", i.view().resource.Name), zap.Duration("wait", left))
		select {
		case <-time.After(left):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	i.change(func() { i.starting = 0 })
	return nil
}

// inspect reads the meta-data, unless it has done so. It returns why the resource must not be started.
func (i *Instance) inspect(ctx context.Context) error {
	v := i.view()
	if v.inspected {
		return nil
	}
	m, problems := Inspect(ctx, i.set.host, v.resource)
	if len(problems) > 0 {
		return problems[0]
	}
	i.change(func() { i.meta = &m })
	return nil
}

// monitor runs the monitor action, and records and returns the status. A probe asks whether the resource runs at all.
func (i *Instance) monitor(ctx context.Context, probe bool) Status {
	began := time.Now()
	r := result{Code: codeNotRun, cause: i.inspect(ctx)}
	if v := i.view(); r.cause == nil || v.active {
		c := Call{Action: "monitor", Timeout: v.timing.Monitor, Interval: v.timing.Interval, CheckLevel: v.resource.CheckLevel}
		if probe {
			c.Interval = 0
			c.CheckLevel = 0
			c.ReleasesDisk = v.active && i.releasesDisk()
		}
		r = call(ctx, &i.runs, i.set.host, v.resource, c)
		if !r.running() && r.Code != codeNotRunning && fmt.Sprint(v.status.Err) != fmt.Sprint(r.err()) {
			i.logOutput(r)
		}
	}
	if ctx.Err() == nil {
		i.change(func() {
			i.probed = began
			i.note(r)
		})
	}
	return i.Status()
}

// note records the result of a monitor. The caller has the turn and the lock.
func (i *Instance) note(r result) {
	s := Status{Phase: Failed, Err: r.err()}
	i.monitored = time.Now()
	switch {
	case i.runs.Hangs("start"): // it may still take effect
		s.Err = errors.New("its start hangs in the kernel")
	case r.Code == codeSuccess:
		s = Status{Phase: Running}
	case r.Code == codeDegraded:
		s.Phase = Running
	case r.Code == codeNotRunning && time.Now().Before(i.settles):
		s = Status{Phase: Starting}
	case r.Code == codeNotRunning:
		s.Phase = Stopped
		i.active = i.active && i.failure == ""
		i.failure = ""
		i.confirmed = false
		i.excused = false
	case r.promoted():
		i.active = true
		i.confirmed = false
	case r.unusable() && !i.active: // otherwise a typing error could fence a host
		s.Phase = Stopped
		s.Unusable = true
		s.Missing = r.Code == codeInvalid || r.Code == codeNotInstalled
	case i.excused && !i.active && r.Code > 0: // some agents can't probe without what only the holder has
		s.Phase = Stopped
	case r.Code == codeNotRun:
		s = i.status
		s.Silence = r.cause
	}
	if s.Phase == Running {
		i.active = true
		i.ran = true
		i.confirmed = false
	} else if i.confirmed {
		s = Status{Phase: Stopped}
		i.active = false
		i.failure = ""
	}
	i.status = s
}

// act runs the start or the stop action. It waits for the script runner if the resource may run.
func (i *Instance) act(ctx context.Context, c Call, insist bool) result {
	began := time.Now()
	for {
		r := call(ctx, &i.runs, i.set.host, i.view().resource, c)
		i.logOutput(r)
		if r.Code != codeNotRun || !insist || time.Since(began) >= c.Timeout {
			return r
		}
		select {
		case <-time.After(retryInterval):
		case <-ctx.Done():
			return r
		}
	}
}

func (i *Instance) logOutput(r result) {
	const maxLines = 50
	lines := strings.FieldsFunc(r.Output, func(c rune) bool { return c == '\n' })
	for _, line := range lines[max(0, len(lines)-maxLines):] {
		i.set.log.Info("agent output", zap.String("unit", i.view().resource.Name), zap.String("action", r.Action), zap.String("line", fmt.Sprintf("%.1000s", line)))
	}
}

// Start starts the resource. It fails unless the monitor then finds it running. The caller must stop it in any case.
func (i *Instance) Start(ctx context.Context) error {
	return i.inTurn(ctx, func() error {
		if err := i.inspect(ctx); err != nil {
			return err
		}
		before := i.view()
		i.change(func() {
			i.active = true
			i.ran = true
			i.confirmed = false
			i.status = Status{Phase: Starting}
			i.starting = before.timing.Start
			i.settles = time.Now().Add(before.timing.Start)
		})
		r := i.runStart(ctx, before)
		if ctx.Err() == nil && r.Code != codeKilled {
			i.change(func() {
				i.starting = 0
				i.settles = time.Time{}
			})
		}
		if r.running() {
			return i.verifyStart(ctx)
		}
		s := Status{Phase: Failed, Err: r.err()}
		if r.unusable() && !before.active { // the stop will be refused too, which must not count as a failed stop
			i.act(ctx, Call{Action: "stop", Timeout: before.timing.Stop}, false)
		}
		i.change(func() {
			i.status = s
			i.monitored = time.Now()
			i.active = before.active || !r.unusable()
		})
		return s.Err
	})
}

// runStart runs the start action. Unless the file sets a timeout, a start that is wanted may outlast the agent's advice.
func (i *Instance) runStart(ctx context.Context, v view) result {
	c := Call{Action: "start", Timeout: v.timing.Start}
	if v.resource.Timing.Start > 0 {
		return i.act(ctx, c, false)
	}
	ctx, cancel := overtime.Limit(ctx, v.timing.Start, context.DeadlineExceeded)
	defer cancel()
	c.Timeout = max(c.Timeout, overtime.Longest)
	r := i.act(ctx, c, false)
	if ctx.Err() != nil {
		r.Timeout = v.timing.Start
	}
	return r
}

func (i *Instance) verifyStart(ctx context.Context) error {
	switch s := i.monitor(ctx, false); {
	case s.Phase == Running:
		i.change(func() { i.failure = "" })
		return nil
	case s.Silence != nil:
		return s.Silence
	case s.Err != nil:
		return hint.Add(fmt.Errorf("start succeeded, but %w", s.Err), hint.Of(s.Err))
	}
	return context.Cause(ctx)
}

// Stop stops the resource, unless it was never started and a probe finds it stopped. It fails unless a probe
// afterwards finds it stopped.
func (i *Instance) Stop(ctx context.Context) error {
	return i.inTurn(ctx, func() error {
		v := i.view()
		knownStopped := v.confirmed && v.status.Phase == Stopped
		mayBeStopped := !v.active || v.stuck
		if knownStopped || (mayBeStopped && i.monitor(ctx, true).Phase == Stopped) {
			return context.Cause(ctx)
		}
		err := i.stopAndVerify(ctx)
		if err != nil && i.view().confirmed && i.monitor(ctx, true).Phase == Stopped {
			err = nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		i.change(func() {
			i.active = err != nil
			i.failure = ""
			if err != nil {
				i.failure = err.Error()
				i.status = Status{Phase: Failed, Err: err}
				i.monitored = time.Now()
			}
		})
		return err
	})
}

func (i *Instance) stopAndVerify(ctx context.Context) error {
	_ = i.inspect(ctx) // for the timeouts; a resource that may run is stopped whatever the meta-data says
	if r := i.act(ctx, Call{Action: "stop", Timeout: i.view().timing.Stop}, true); r.Code != codeSuccess {
		return r.err()
	}
	i.change(func() { i.excused = !i.active })
	s := i.monitor(ctx, true)
	if s.Phase == Stopped || s.Silence != nil {
		return s.Silence
	}
	err := cmp.Or(s.Err, result{Action: "monitor", Code: codeSuccess}.err())
	return hint.Add(fmt.Errorf("stop succeeded, but %w", err), hint.Of(err))
}
