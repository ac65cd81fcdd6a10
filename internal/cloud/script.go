package cloud

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/scriptrunner"
)

// The exit statuses of a script that have a meaning.
const (
	exitElsewhere = 1  // of status
	exitThrottled = 75 // EX_TEMPFAIL in sysexits.h
)

// readTimeout limits a run of status. A longer timeout raises it, for clients that start slowly.
func (s Settings) readTimeout() time.Duration {
	return min(s.Timeout, max(30*time.Second, s.Timeout/4))
}

// scriptDriver runs the operator's script with the argument status or claim.
type scriptDriver struct {
	Target
	runs *program.Runner
}

func (d scriptDriver) Read(ctx context.Context) ([]Write, error) {
	exit, err := d.run(ctx, "status", d.readTimeout())
	if exit == exitElsewhere {
		return []Write{d.claim}, nil
	}
	return nil, err
}

func (d scriptDriver) Verify(ctx context.Context) error {
	_, err := d.Read(ctx)
	return err
}

// claim counts a failure as a refusal, since status has just reached the provider.
func (d scriptDriver) claim(ctx context.Context) error {
	exit, err := d.run(ctx, "claim", d.Timeout)
	if err != nil && exit != exitThrottled {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return err
}

// run returns the script's exit status, or 0 if it has none.
func (d scriptDriver) run(ctx context.Context, verb string, timeout time.Duration) (int, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no result after %s", timeout))
	defer cancel()
	s := d.Script
	out := &program.Tail{Limit: program.BriefOutput}
	job := scriptrunner.Job{
		Command: program.Command{Argv: append(s.Command[:len(s.Command):len(s.Command)], verb), Env: d.Env()}, Vet: s.Vet,
		Read: out.Consume,
	}
	err := d.runs.Run(ctx, d.identity()+verb, func(ctx context.Context) error { return s.Route.Run(ctx, timeout, job) })
	if err == nil {
		return 0, nil
	}
	status := 0
	if exit, ran := errors.AsType[interface {
		error
		ExitCode() int
	}](err); ran {
		status = exit.ExitCode()
		err = hint.Add(err, "vipd's log on that host has the script's output")
	}
	err = (scriptError{fmt.Errorf("cloud.script %s: %w", verb, err), out.End()})
	if status == exitThrottled {
		err = fmt.Errorf("%w: %w", ErrThrottled, err)
	}
	return status, err
}

// scriptError keeps a script's output out of the error's text, which goes to all members. Only the log gets it.
type scriptError struct {
	error
	output string
}

func (e scriptError) Unwrap() error { return e.error }
