package ocf

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
)

// Runner runs the agents of one group, and stores its records until the host boots again; see [System].
type Runner interface {
	// Run runs an action, and kills its process group when ctx is done. It returns once that has ended. err says why
	// the agent has not run.
	Run(ctx context.Context, r *Resource, c Call) (code int, output string, err error)
	Load() []Record
	Save([]Record) error
}

// Call is one action of an agent.
type Call struct {
	Action   string
	Timeout  time.Duration
	Interval time.Duration // of a recurring monitor; 0 for a probe and the other actions
	// CheckLevel is the OCF_CHECK_LEVEL of a recurring monitor.
	CheckLevel int
	// ReleasesDisk marks a probe of a file system that counts as stopped only if its block device is no longer in use.
	ReleasesDisk bool
}

// environment returns the variables that differ between the calls of an agent.
func (c Call) environment() []string {
	env := []string{
		fmt.Sprint("OCF_RESKEY_CRM_meta_timeout=", c.Timeout.Milliseconds()), fmt.Sprint("OCF_RESKEY_CRM_meta_interval=", c.Interval.Milliseconds()),
	}
	if c.CheckLevel > 0 {
		env = append(env, fmt.Sprint("OCF_CHECK_LEVEL=", c.CheckLevel))
	}
	return env
}

// The exit codes of an agent, and three outcomes without one.
const (
	codeSuccess          = 0
	codeFailed           = 1
	codeInvalid          = 2
	codeUnimplemented    = 3
	codePrivilege        = 4
	codeNotInstalled     = 5
	codeNotConfigured    = 6
	codeNotRunning       = 7
	codePromoted         = 8
	codeFailedPromoted   = 9
	codeDegraded         = 190
	codeDegradedPromoted = 191

	codeKilled  = -1 // by a signal
	codeTimeout = -2
	codeNotRun  = -3
)

// reasonPrefix begins the line of the agent's output that is meant for the operator.
const reasonPrefix = "ocf-exit-reason:"

// result is the outcome of an action.
type result struct {
	Call
	Code   int
	Output string // without secrets
	raw    string
	cause  error // for codeNotRun
}

// call runs an action within its timeout. One that is refused, since an earlier one hangs, has timed out too.
func call(ctx context.Context, runs *program.Runner, host Runner, r *Resource, c Call) result {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	done := make(chan result, 1)
	_ = runs.Run(ctx, c.Action, func(ctx context.Context) error { // the result says more
		code, output, err := host.Run(ctx, r, c)
		if ctx.Err() != nil {
			code = codeTimeout
		} else if err != nil {
			code = codeNotRun
		}
		done <- result{Call: c, Code: code, Output: r.redact(output), raw: output, cause: err}
		return nil
	})
	select {
	case res := <-done:
		return res
	default:
		return result{Call: c, Code: codeTimeout}
	}
}

func (r result) running() bool { return r.Code == codeSuccess || r.Code == codeDegraded }

func (r result) promoted() bool {
	return r.Code == codePromoted || r.Code == codeFailedPromoted || r.Code == codeDegradedPromoted
}

// unusable reports whether the agent has refused to do anything, or has not run.
func (r result) unusable() bool {
	return (r.Code >= codeInvalid && r.Code <= codeNotConfigured) || r.Code == codeNotRun
}

// reason returns the agent's last exit reason, or "".
func (r result) reason() string {
	_, rest, _ := strings.CutLast(r.Output, reasonPrefix)
	line, _, _ := strings.Cut(rest, "\n")
	return fmt.Sprintf("%.200s", strings.TrimSpace(line))
}

// err describes a result that is not the expected one.
func (r result) err() error {
	meaning := "failed"
	remedy := "what the agent printed is in the log of that host: journalctl -u vipd"
	switch r.Code {
	case codeNotRun:
		return r.cause
	case codeTimeout:
		return hint.Add(fmt.Errorf("%s timed out after %v", r.Action, r.Timeout), remedy)
	case codeSuccess:
		return hint.Add(errors.New(r.Action+" says that it runs"), remedy)
	case codeInvalid:
		meaning = "found a parameter that is invalid on this host"
	case codeUnimplemented:
		meaning = "is not implemented"
	case codePrivilege:
		meaning = "lacks a permission on this host"
	case codeNotInstalled:
		meaning = "needs something that this host lacks"
	case codeNotConfigured:
		meaning = "found parameters that are invalid on every host"
		remedy = "correct params on all hosts, and run `vipd reload`"
	case codeNotRunning:
		meaning = "says that it does not run"
	case codeDegraded:
		meaning = "says that it runs degraded"
	case codePromoted, codeFailedPromoted, codeDegradedPromoted:
		meaning = "reports a promoted role, which vipd does not support"
		remedy = "configure the service as a single instance"
	}
	return hint.Add(errors.New(strings.TrimSuffix(fmt.Sprintf("%s %s (exit code %d): %s", r.Action, meaning, r.Code, r.reason()), ": ")), remedy)
}
