package hooks

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/event"
	"github.com/vipd/vipd/program"
)

// killGrace is how long a call waits for a killed script.
const killGrace = time.Second

// timeoutError is the reason of a call that took longer than Config.Timeout.
type timeoutError time.Duration

func (e timeoutError) Error() string {
	return fmt.Sprintf("still running after %v, killed", time.Duration(e))
}

// Runner calls the scripts, one call at a time.
type Runner struct {
	mu   sync.Mutex // of cfg
	cfg  Config
	log  *zap.Logger
	turn chan struct{} // holds the right to run a script
	call func(ctx context.Context, s Script, e Event) error
	look func(program string) error // what would keep the program from being started

	tallies tallies
}

// NewRunner returns a Runner that calls the scripts of cfg and writes the output of the scripts to
// log.
func NewRunner(cfg Config, log *zap.Logger) *Runner {
	r := &Runner{cfg: cfg, log: log, turn: make(chan struct{}, 1)}
	r.call, r.look = r.execute, program.Runnable
	return r
}

// Set replaces the configuration. A script that runs goes on.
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

// RunInstead makes the Runner call f where it would start a script; the State of the event says
// which script. It is for simulations, which start no scripts. f must return soon after ctx has
// ended. Call RunInstead before any other method.
func (r *Runner) RunInstead(f func(context.Context, Event) error) {
	r.look = func(string) error { return nil }
	r.call = func(ctx context.Context, _ Script, e Event) error { return f(ctx, e) }
}

// Notify tells the script for the state of e, and then the notify script, and blocks until both have
// exited. Other calls wait until this call is over.
//
// The notify script gets, after its own arguments, INSTANCE, the instance's name, the state and the
// priority. Its environment is PATH, LANG, HOME and the VIPD_ variables, and nothing else. The
// script runs as the user of Config.Vet or, without Vet, of Config.User. Its standard input is
// empty; its output goes to the log line by line.
//
// Notify fails if the script can't be started, exits with another status than 0, or runs longer
// than Config.Timeout or ctx. In the last two cases Notify kills the script's process group. The
// error has the last line of the output, so that the other members can show the reason.
// If the first script fails, Notify still calls the second. Without a script Notify does nothing.
func (r *Runner) Notify(ctx context.Context, e Event) error {
	return errors.Join(r.run(ctx, r.config().forState(e.State), e), r.run(ctx, r.config().notify(), e))
}

// Prepare is Notify with the prepare script, which gets PREPARE as the state.
func (r *Runner) Prepare(ctx context.Context, e Event) error {
	e.State = "PREPARE"
	return r.run(ctx, r.config().prepare(), e)
}

// Fence is Notify with the fence script, which gets FENCE as the state. Nil means that the script
// has exited with 0, and so has confirmed that e.OldHolder is cut off; or that there is no fence
// script.
func (r *Runner) Fence(ctx context.Context, e Event) error {
	e.State = "FENCE"
	return r.run(ctx, r.config().fence(), e)
}

// Tell is Notify with the event script, which gets EVENT as the state. But Tell waits for no other
// call, and no other call waits for Tell.
func (r *Runner) Tell(ctx context.Context, e Event) error {
	if len(r.config().Event) == 0 {
		return nil
	}
	e.State = "EVENT"
	return r.complete(ctx, r.config().event(), e)
}

// Runnable returns what would keep the scripts from being started that a holder needs: all but the
// prepare script and the event script. A host that can't start these scripts can't hold. See
// [program.Runnable].
func (r *Runner) Runnable() error {
	for _, s := range r.config().Scripts() {
		if s.Name == "prepare" || s.Name == "event" {
			continue
		}
		if err := r.look(s.Command[0]); err != nil {
			return err
		}
	}
	return nil
}

func (r *Runner) run(ctx context.Context, s Script, e Event) error {
	if len(s.Command) == 0 {
		return nil
	}
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return fmt.Errorf("wait for the call before it: %w", context.Cause(ctx))
	}
	event.HookStarted.Debug(r.log, zap.String("state", e.State))
	began := time.Now()
	if err := r.complete(ctx, s, e); err != nil {
		return err
	}
	event.HookFinished.Info(r.log, zap.String("state", e.State), zap.Duration("took", time.Since(began)))
	return nil
}

// complete runs a script to its end, or to the timeout.
func (r *Runner) complete(ctx context.Context, s Script, e Event) error {
	if r.config().Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, r.config().Timeout, timeoutError(r.config().Timeout))
		defer cancel()
	}
	began := time.Now()
	err := r.call(ctx, s, e)
	r.tallies.add(s.Name, time.Since(began), err)
	if err == nil {
		return nil
	}
	err = program.Explain(r.config().argv(s, e), err)
	if _, late := errors.AsType[timeoutError](err); late {
		return hint.Add(err, "make the script quicker (a service can be started without waiting for it) or raise hooks.timeout")
	}
	return err
}

// execute runs a script once.
func (r *Runner) execute(ctx context.Context, s Script, e Event) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	user := r.config().User
	if r.config().Vet != nil {
		var err error
		if user, err = r.config().Vet(s.Command); err != nil {
			return err
		}
	}
	out, err := newOutput()
	if err != nil {
		return err
	}
	p, err := program.Start(program.Command{Argv: r.config().argv(s, e), Env: r.env(e), User: user}, out.writer)
	out.follow(r.log.With(zap.String("state", e.State)))
	if err == nil {
		err = p.Wait(ctx, killGrace)
	}
	if last := out.finish(); err != nil && last != "" {
		return fmt.Errorf("%w: %s", err, last)
	}
	return err
}

// env returns the VIPD_ variables of a script's environment.
func (r *Runner) env(e Event) []string {
	env := []string{
		"VIPD_STATE=" + e.State,
		"VIPD_PREVIOUS=" + e.Previous,
		"VIPD_TERM=" + strconv.FormatUint(e.Term, 10),
		"VIPD_REASON=" + bounded(e.Reason),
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

// maxReason is how many bytes of a reason a script gets. The kernel starts no program with a string
// of more than 128 KiB in its environment (execve(2), MAX_ARG_STRLEN), and the reason may contain
// what a check has read.
const maxReason = 4 << 10

func bounded(reason string) string {
	reason = strings.ReplaceAll(reason, "\x00", "")
	if len(reason) <= maxReason {
		return reason
	}
	return strings.ToValidUTF8(reason[:maxReason], "") + "…"
}
