package scriptrunner

import (
	"context"
	"io"
	"math"
	"os"

	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/program"
)

// Job is one run of a script.
type Job struct {
	Command program.Command
	// Vet validates the script and returns the account to run it as, overriding Command.User. It may be nil.
	Vet func() (program.User, error)
	// Read consumes the output up to its end, on a goroutine of its own. It outlives the run if the
	// script leaves a process behind that keeps the output open.
	Read func(io.Reader)
	// Fence is the call, if the script is a fence agent.
	Fence *fence.Call
	// Started is called once the script runs, if Command is Detached. From then on nothing kills the script.
	Started func()
}

// StartError is the error of a script that could not be started.
type StartError struct{ Err error }

func (e StartError) Error() string { return e.Err.Error() }

func (e StartError) Unwrap() error { return e.Err }

// execute validates and runs the script as a child of this process. When ctx is done it kills the script,
// unless that is detached. It returns only when nothing of the run is left, which on a dead file system may be never.
func (j Job) execute(ctx context.Context, out *os.File) (err error) {
	if j.Vet != nil {
		if j.Command.User, err = j.Vet(); err != nil {
			return err
		}
	}
	if j.Fence != nil {
		return j.executeAgent(ctx, out)
	}
	return j.start(ctx, out)
}

// start runs the command to its end.
func (j Job) start(ctx context.Context, out io.Writer) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	p, err := program.Start(j.Command, out)
	if err != nil {
		return StartError{err}
	}
	if j.Command.Detached {
		j.Started()
		ctx = context.WithoutCancel(ctx)
	}
	return p.Wait(ctx, math.MaxInt64)
}
