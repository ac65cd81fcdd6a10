package health

import (
	"context"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/wait"
)

// Check is a probe plus the rules that turn its results into a health state.
type Check struct {
	// Name identifies the check in logs and in the status; unique among the checks of a Monitor.
	Name string
	// Probe is the test that the check runs.
	Probe Probe
	// Interval is the time between the starts of two runs; it must be positive. A
	// run that takes longer delays the next. If Interval is a whole number of
	// seconds, the second run may shift by up to half a second, so that later
	// runs start on second boundaries.
	Interval time.Duration
	// Timeout limits each run; it must be positive. On expiry the Monitor cancels
	// the run, killing a script's process group, and counts a failure.
	Timeout time.Duration
	// Fall is the number of consecutive failures that make a healthy check
	// unhealthy; less than 1 means 1.
	Fall int
	// Rise is the number of consecutive successes that make an unhealthy check
	// healthy; less than 1 means 1.
	Rise int
	// Weight ranges from -253 to 253. A check with weight 0 determines
	// Verdict.Healthy. Any other weight adjusts this host's priority instead.
	Weight int
	// Holder marks a check that runs only during [Monitor.RunHolderChecks] and
	// determines Verdict.Service instead of Verdict.Healthy. Its Weight must be
	// 0.
	Holder bool
	// StartPeriod is how long after the service starts a holder check's failures
	// are ignored. The first success ends the period.
	StartPeriod time.Duration
	// Exclusive says that the check is meant to pass on one host only. With weight 0, it decides
	// Verdict.Excluded instead of Verdict.Healthy. Holder must be false.
	Exclusive bool
}

// excludes reports whether a host on which the check fails may not hold at all.
func (c Check) excludes() bool { return c.Exclusive && c.Weight == 0 }

// nextDelay returns the delay from the start of one run to the next. Whole-second
// intervals are aligned with the daemon's other timers, so that an idle daemon
// wakes only once a second.
func (c Check) nextDelay() time.Duration {
	if c.Interval%time.Second == 0 {
		return wait.Coalesced(c.Interval)
	}
	return c.Interval
}

// equals reports whether c and o have the same probe and rules. Functions are
// not compared: two [Own] probes are equal if their descriptions are.
func (c Check) equals(o Check) bool {
	c.Probe = withoutFunctions(c.Probe)
	o.Probe = withoutFunctions(o.Probe)
	return reflect.DeepEqual(c, o)
}

func withoutFunctions(p Probe) Probe {
	switch p := p.(type) {
	case Script:
		p.Vet = nil
		return p
	case Own:
		return Own{What: p.What}
	}
	return p
}

// Result is the current state of a check.
type Result struct {
	// Name is the check's name.
	Name string `json:"Name"`
	// Weight is the check's weight.
	Weight int `json:"Weight"`
	// Holder is the check's Holder flag.
	Holder bool `json:"Holder"`
	// Standby marks a holder check that is not running. Healthy is then true and
	// Known false.
	Standby bool `json:"Standby"`
	// Starting marks a holder check that has neither succeeded nor become
	// unhealthy since the service started. Healthy is then true and Known false.
	Starting bool `json:"Starting"`
	// Healthy is the state after applying rise and fall. While Known is false, it
	// is the state assumed until the first run; see [Monitor.Set].
	Healthy bool `json:"Healthy"`
	// Known reports whether the check has run at least once.
	Known bool `json:"Known"`
	// Since is when Healthy last changed.
	Since time.Time `json:"Since"`
	// Last is when the last run ended.
	Last time.Time `json:"Last"`
	// Took is how long the last run took.
	Took time.Duration `json:"Took"`
	// Output is the tail of the last run's output, at most 1 KiB of valid UTF-8.
	Output string `json:"Output"`
	// Reason says why the last run failed; empty if the last run succeeded.
	Reason string `json:"Reason"`
	// Timeouts counts the runs that timed out since the Monitor started.
	Timeouts int `json:"Timeouts"`
	// Failures is the current number of consecutive failures.
	Failures int `json:"Failures"`
	// Exclusive is the check's Exclusive flag.
	Exclusive bool `json:"Exclusive"`
}

func (r Result) excludes() bool { return r.Exclusive && r.Weight == 0 }

// Verdict is the combined health of this host. Known, Healthy and Reason
// exclude the holder checks.
type Verdict struct {
	// Known reports whether every check with weight 0 has run at least once, apart
	// from those that [Monitor.Set] has added since. It is true if there are no such checks.
	Known bool
	// Healthy reports whether every check with weight 0 is known and healthy. It
	// is true if there are no such checks.
	Healthy bool
	// Reason lists the first few unhealthy checks with their reasons, and counts
	// the rest; empty if Healthy is true.
	Reason string
	// Checks holds the results in the order of the checks given to [NewMonitor].
	Checks []Result
	// Service is the combined result of the holder checks.
	Service ServiceVerdict
	// Excluded is Reason for the exclusive checks, which Healthy and Reason leave out; empty if they all pass.
	Excluded string
	// OnlyLinks reports whether failing [Link] checks are the only reason why Healthy is false.
	OnlyLinks bool
	// Drill reports whether [Monitor.Fail] is the only reason why Healthy is false.
	Drill bool
}

// Once tries p a single time, with the timeout of [Watch].
func Once(ctx context.Context, p Probe) error { return once(ctx, p) }

// attempt makes one run of a check, with its output going to out.
type attempt func(ctx context.Context, c Check, out io.Writer) error

func try(ctx context.Context, c Check, out io.Writer) error { return c.Probe.run(ctx, out) }

// runner runs one check repeatedly.
type runner struct {
	check Check
	try   attempt
	runs  *program.Runner // nil before the first run
}

// run runs the check once and returns the tail of its output, and an error if it failed.
func (r *runner) run(ctx context.Context) (output string, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, r.check.Timeout, r.check.timeoutErr())
	defer cancel()
	if r.runs == nil {
		r.runs = new(program.Runner)
	}
	check := r.check
	out := program.Tail{Limit: program.BriefOutput}
	err = r.runs.Run(ctx, "", func(ctx context.Context) error { return r.try(ctx, check, &out) })
	output = out.End()
	return output, explain(err, output)
}

// explain adds to the error of a run what its output says about the cause, and the last line.
func explain(err error, output string) error {
	if err == nil || output == "" {
		return err
	}
	lines := slices.Compact([]string{display.Cause(output), display.LastLine(output)})
	return fmt.Errorf("%w: %s", err, strings.Join(lines, " / "))
}

// timeoutError is the error of a run that timed out.
type timeoutError string

func (e timeoutError) Error() string { return string(e) }

func (c Check) timeoutErr() timeoutError {
	switch c.Probe.(type) {
	case Script, nil:
		return timeoutError(fmt.Sprintf("still running after %v, killed", c.Timeout))
	}
	return timeoutError(fmt.Sprintf("%s: no answer within %v", c.Probe, c.Timeout))
}
