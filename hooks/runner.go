package hooks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/scriptrunner"
)

// timeoutError is the error of a call that exceeded Config.Timeout.
type timeoutError time.Duration

func (e timeoutError) Error() string {
	return fmt.Sprintf("still running after %v, killed", time.Duration(e))
}

// Runner calls the scripts, one call at a time.
type Runner struct {
	mu            sync.Mutex // guards cfg and killed
	cfg           Config
	killed        string // see [Runner.Killed]
	log           *zap.Logger
	running       chan struct{} // semaphore: held while a script runs
	call          func(ctx context.Context, s Script, e Event) error
	checkRunnable func(s Script) error // checks that the script can be started
	files         scriptrunner.Guard
	runs          program.Runner

	tallies  tallies
	detached detachedRuns
	present  atomic.Pointer[presentState] // set before the first detached run
}

// NewRunner returns a Runner that calls the scripts of cfg and writes the output of the scripts to
// log.
func NewRunner(cfg Config, log *zap.Logger) *Runner {
	r := &Runner{cfg: cfg, log: log, running: make(chan struct{}, 1)}
	r.call = r.execute
	r.checkRunnable = r.inspect
	return r
}

// Set replaces the configuration. A running script is not affected.
func (r *Runner) Set(cfg Config) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cfg = cfg
}

func (r *Runner) config() Config {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cfg
}

// RunInstead makes the Runner call f instead of starting scripts, for
// simulations. The event's State identifies the script. f must return promptly
// once ctx is done. Call RunInstead before any other method.
func (r *Runner) RunInstead(f func(context.Context, Event) error) {
	r.checkRunnable = func(Script) error { return nil }
	r.call = func(ctx context.Context, s Script, e Event) error {
		if s.started != nil {
			s.started()
		}
		return f(ctx, e)
	}
}

// Notify runs the script for e.State, then the notify script, and blocks until
// both have exited. Other calls wait meanwhile.
//
// The notify script gets, after its own arguments, INSTANCE, the instance name,
// the state and the priority. Its environment contains only PATH, LANG, HOME
// and the VIPD_ variables. It runs as the user that Config.Vet returns or,
// without Vet, as Config.User. Its standard input is empty, and its output is
// logged line by line.
//
// Notify fails if a script cannot be started, exits with a non-zero status, or
// outlasts Config.Timeout or ctx. In the last two cases the script's process
// group is killed. The error includes the last line of output, so that other
// members can show the reason. The second script runs even if the first fails.
// With no script configured, Notify does nothing. With Config.IgnoreFailure, it
// fails only if ctx is done. With Config.Detach, it leaves a slow script running,
// and repeats the last call if that script ends in another state, unless the ctx of that call is done.
func (r *Runner) Notify(ctx context.Context, e Event) error {
	_, err := r.TryNotify(ctx, e)
	return err
}

// TryNotify is like Notify, and also reports whether any script is configured for e.State.
func (r *Runner) TryNotify(ctx context.Context, e Event) (configured bool, err error) {
	c := r.config()
	first := c.forState(e.State)
	second := c.notify()
	r.present.Store(&presentState{e, ctx.Done()})
	r.SetKilled("")
	err = errors.Join(r.run(ctx, first, e, r.runNotify), r.run(ctx, second, e, r.runNotify))
	ignores := c.IgnoreFailure || c.Detach
	if err != nil && ignores && ctx.Err() == nil {
		r.logIgnored(e, err)
		if _, timedOut := errors.AsType[timeoutError](err); timedOut && e.State == "MASTER" {
			r.SetKilled(hint.Text(err))
		}
		err = nil
	}
	return len(first.Command)+len(second.Command) > 0, err
}

func (r *Runner) logIgnored(e Event, err error) {
	events.HookFailed.Warn(r.log, zap.String("state", e.State), zap.String("error", err.Error()), zap.Bool("ignored", true))
}

// Killed returns the error that Config.IgnoreFailure has hidden if the last Notify was for MASTER, and has killed a
// script. The service may then be half started. Otherwise it returns "".
func (r *Runner) Killed() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.killed
}

// SetKilled sets the result of [Runner.Killed], for a Runner that continues the work of another.
func (r *Runner) SetKilled(failure string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.killed = failure
}

// Prepare is like Notify, but runs the prepare script with the state PREPARE.
func (r *Runner) Prepare(ctx context.Context, e Event) error {
	e.State = "PREPARE"
	return r.run(ctx, r.config().prepare(), e, r.runWithTimeout)
}

// Fence is like Notify, but runs the fence script with the state FENCE, or the fence agent. It
// returns nil if the script exits with 0, confirming that e.OldHolder is
// fenced, or if there is no fence script.
func (r *Runner) Fence(ctx context.Context, e Event) error {
	e.State = "FENCE"
	s := r.config().fence()
	if s.IsAgent() {
		return r.fenceWithAgent(ctx, s, e)
	}
	return r.run(ctx, s, e, r.runWithTimeout)
}

// Tell runs the event script with the state EVENT. Unlike Notify, it neither
// waits for other calls nor delays them.
func (r *Runner) Tell(ctx context.Context, e Event) error {
	if len(r.config().Event) == 0 {
		return nil
	}
	e.State = "EVENT"
	s := r.config().event()
	ctx, cancel := r.config().limit(ctx, s)
	defer cancel()
	return r.runAndTally(ctx, s, e) // a success is not logged, since that would be the next event
}

// Runnable checks that the scripts a holder needs can be started: all except
// the prepare and event scripts. A host that cannot start them is ineligible.
// See [program.Runnable]. A file system that does not respond is an error too.
func (r *Runner) Runnable() error {
	for _, s := range r.config().Scripts() {
		if s.Name == "prepare" || s.Name == "event" {
			continue
		}
		if err := r.checkRunnable(s); err != nil {
			return err
		}
	}
	return nil
}

// inspect checks that a script can be started.
func (r *Runner) inspect(s Script) error {
	var found error
	if err := r.files.Do(s.Command[0], scriptrunner.InspectTimeout, func() {
		var taken bool
		taken, found = r.config().Routes[s.Name].Vet()
		if !taken {
			found = program.Runnable(s.Command[0])
		}
	}); err != nil {
		return err
	}
	return found
}

// run waits for the previous script, and then calls how.
func (r *Runner) run(ctx context.Context, s Script, e Event, how func(context.Context, Script, Event) error) error {
	if len(s.Command) == 0 {
		return nil
	}
	select {
	case r.running <- struct{}{}:
		defer func() { <-r.running }()
	case <-ctx.Done():
		return fmt.Errorf("wait for the previous hook: %w", context.Cause(ctx))
	}
	events.HookStarted.Debug(r.log, zap.String("state", e.State))
	return how(ctx, s, e)
}

// runNotify runs the script of a state, or the notify script.
func (r *Runner) runNotify(ctx context.Context, s Script, e Event) error {
	if r.config().Detach {
		return r.runDetached(ctx, s, e)
	}
	return r.runWithTimeout(ctx, s, e)
}

// runWithTimeout runs a script, and kills it after the timeout.
func (r *Runner) runWithTimeout(ctx context.Context, s Script, e Event) error {
	ctx, cancel := r.config().limitIn(ctx, s, e.State)
	defer cancel()
	return r.runToEnd(ctx, s, e)
}

// runToEnd is runAndTally, and logs a success.
func (r *Runner) runToEnd(ctx context.Context, s Script, e Event) error {
	began := time.Now()
	err := r.runAndTally(ctx, s, e)
	if err == nil {
		events.HookFinished.Info(r.log, zap.String("state", e.State), zap.Duration("took", time.Since(began)))
	}
	return err
}

// runAndTally runs a script until it exits or ctx is done, and records the outcome.
func (r *Runner) runAndTally(ctx context.Context, s Script, e Event) error {
	began := time.Now()
	err := r.call(ctx, s, e.now())
	r.tallies.add(s.Name, time.Since(began), err)
	if err == nil {
		return nil
	}
	if len(s.Command) > 1 { // the configured arguments may be secret, and all members get this error
		s.Command = []string{s.Command[0], "…"}
	}
	err = r.explain(r.config().argv(s, e), err)
	if _, timedOut := errors.AsType[timeoutError](err); timedOut {
		return hint.Add(err, "make the script quicker (a service can be started without waiting for it) or raise hooks.timeout")
	}
	return err
}

// explain is [program.Explain] with a limit on its look at the script's file.
func (r *Runner) explain(argv []string, err error) error {
	explained := make(chan error, 1)
	go func() { explained <- program.Explain(argv, err) }()
	select {
	case err = <-explained:
	case <-time.After(program.KillGrace):
	}
	return err
}

// execute runs a script once.
func (r *Runner) execute(ctx context.Context, s Script, e Event) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	cfg := r.config()
	log := r.log.With(zap.String("state", e.State))
	lastLine := make(chan string, 1)
	job := scriptrunner.Job{
		Command: program.Command{Argv: cfg.argv(s, e), Env: r.env(e), User: cfg.User, Detached: s.started != nil},
		Started: s.started,
		Read:    func(output io.Reader) { lastLine <- logLines(output, log) },
	}
	if cfg.Vet != nil {
		job.Vet = func() (program.User, error) { return cfg.Vet(s.Command) }
	}
	key := s.Command[0] + " " + s.Name + " " + e.State
	route := cfg.Routes[s.Name]
	if s.IsAgent() { // a reload must not mix two versions of it
		job.Command = program.Command{Argv: s.Command}
		job.Vet = s.vet
		job.Fence = e.Agent
		key = key + " " + e.OldHolder
		route = s.route
		if e.Agent.Action == fence.Status {
			log = zap.NewNop()
		}
	}
	err := r.runs.Run(ctx, key, func(ctx context.Context) error { return route.Run(ctx, cfg.TimeoutOf(s), job) })
	select {
	case last := <-lastLine:
		if !s.IsAgent() { // the words of a fence agent are interpreted
			last = display.Abridge(last, display.CauseWidth)
		}
		if err != nil && last != "" {
			return fmt.Errorf("%w: %s", err, last)
		}
	default: // a process that the script has left behind keeps the output open
	}
	return err
}

// env returns the VIPD_ variables of a script's environment.
func (r *Runner) env(e Event) []string {
	env := []string{
		"VIPD_STATE=" + e.State,
		"VIPD_PREVIOUS=" + e.Previous,
		"VIPD_TERM=" + strconv.FormatUint(e.Term, 10),
		"VIPD_REASON=" + truncateReason(e.Reason),
		"VIPD_ADDRESSES=" + strings.Join(r.config().Addresses, " "),
		"VIPD_INTERFACE=" + r.config().Interface,
		"VIPD_LEADER=" + e.Leader,
		"VIPD_OLD_HOLDER=" + e.OldHolder,
		"VIPD_OLD_ADDRESS=" + e.OldAddress,
	}
	if e.Kind != "" {
		env = append(env, "VIPD_EVENT="+e.Kind, "VIPD_JSON="+e.JSON)
	}
	return env
}

// maxReason is the maximum length of VIPD_REASON in bytes. A reason may include
// check output, and execve(2) fails on an environment string over 128 KiB
// (MAX_ARG_STRLEN).
const maxReason = 4 << 10

func truncateReason(reason string) string {
	reason = strings.ReplaceAll(reason, "\x00", "")
	if len(reason) <= maxReason {
		return reason
	}
	return strings.ToValidUTF8(reason[:maxReason], "") + "…"
}
