package health

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/scriptrunner"
)

// Script is a probe that runs the operator's program.
type Script struct {
	// Command is the program and its arguments, run in / without a shell. Its
	// environment contains only PATH, LANG, HOME and the variables of
	// [Monitor.SetEnvironment]. Exit status 0 means healthy. Processes that the
	// script leaves running are not killed, and their output is discarded.
	Command []string
	// User is the account that runs the script.
	User program.User
	// Vet validates the script and returns the account to run it as, overriding
	// User. It is called before every run, which fails if Vet does. Vet may be
	// nil.
	Vet func() (program.User, error)
	// Route says where the script runs; package config sets it. The zero value
	// runs it as a child of this process.
	Route scriptrunner.Route
}

func (s Script) run(ctx context.Context, out io.Writer) error { return s.runWith(ctx, nil, 0, out) }

// runWith makes one run. A process that the script leaves running may write to out after its end.
func (s Script) runWith(ctx context.Context, env []string, timeout time.Duration, out io.Writer) error {
	err := s.Route.Run(ctx, timeout, scriptrunner.Job{
		Command: program.Command{Argv: s.Command, Env: env, User: s.User}, Vet: s.Vet,
		Read: func(output io.Reader) { _, _ = io.Copy(out, output) },
	})
	if _, early := errors.AsType[scriptrunner.StartError](err); early {
		return fmt.Errorf("run %s: %w", s.Command[0], err)
	}
	return err
}
