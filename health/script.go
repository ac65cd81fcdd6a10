package health

import (
	"fmt"
	"io"

	"github.com/vipd/vipd/program"
)

// Script is a probe that runs the operator's program.
type Script struct {
	// Command is the program and its arguments, run in / without a shell. Its
	// environment contains only PATH, LANG, HOME and the variables of
	// [Monitor.SetEnvironment]. Exit status 0 means healthy. Processes that the
	// script leaves running are not killed, but their output is closed.
	Command []string
	// User is the account that runs the script.
	User program.User
	// Vet validates the script and returns the account to run it as, overriding
	// User. It is called before every run, which fails if Vet does. Vet may be
	// nil.
	Vet func() (program.User, error)
}

func (s Script) start(out io.Writer) (*program.Process, error) { return s.startWith(nil, out) }

func (s Script) startWith(env []string, out io.Writer) (*program.Process, error) {
	if s.Vet != nil {
		var err error
		if s.User, err = s.Vet(); err != nil {
			return nil, err
		}
	}
	p, err := program.Start(program.Command{Argv: s.Command, Env: env, User: s.User}, out)
	if err != nil {
		return nil, fmt.Errorf("run %s: %w", s.Command[0], err)
	}
	return p, nil
}
