package health

import (
	"context"
	"fmt"
	"io"

	"github.com/vipd/vipd/internal/program"
)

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
	return out.End(), err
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
