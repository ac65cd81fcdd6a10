package health

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/vipd/vipd/program"
)

// killGrace is how long a run waits for a killed script and the end of its output.
const killGrace = 400 * time.Millisecond

// starter starts one run of a check, with its output going to out.
type starter func(c Check, out io.Writer) (*program.Process, error)

func start(c Check, out io.Writer) (*program.Process, error) { return c.Probe.start(out) }

// runner runs one check repeatedly.
type runner struct {
	check Check
	start starter
	last  *program.Process // of the previous run
}

// run runs the check once and returns the tail of its output, and an error if
// it failed.
//
// It takes at most the timeout plus killGrace. While any part of an earlier
// run hangs, no new one is started, so that hung processes do not pile up.
func (r *runner) run(ctx context.Context) (output string, err error) {
	if r.last != nil && !r.last.Gone() {
		return "", errors.New("a process of an earlier run hangs in the kernel and can't be killed")
	}
	out := &tail{}
	if r.last, err = r.start(r.check, out); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, r.check.Timeout, r.check.timeoutErr())
	defer cancel()
	err = r.last.Wait(ctx, killGrace)
	return out.String(), err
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
