package scriptrunner

import (
	"errors"
	"syscall"

	"github.com/vipd/vipd/internal/hint"
)

// The protocol, on one connection for each request:
//
//  1. The runner sends one byte. A daemon that gives up before that knows that nothing will run.
//  2. The daemon sends one byte, with the script's output attached (SCM_RIGHTS) for a run, and then a request as JSON.
//  3. The runner sends a reply as JSON once nothing of the run is left. If the daemon closes its side first, the
//     runner kills the script. For a detached script it first sends a reply that only says that the script has started,
//     and kills nothing.
//
// After an upgrade, the daemon and the runner may be of different releases.

// The operations of a request.
const (
	opRegister = "register" // make sure that the runner knows the scripts
	opVet      = "vet"      // also validate the one script
	opRun      = "run"      // also run it
)

// maxRequest is the maximum size of a request in bytes.
const maxRequest = 1 << 20

type request struct {
	Op      string   `json:"op"`
	File    string   `json:"file"`    // the daemon's configuration file, which must be the runner's
	Scripts []string `json:"scripts"` // see [Spec.id]
	Args    []string `json:"args,omitempty"`
	Env     []string `json:"env,omitempty"`
	// Detached is that of the [Job]'s command.
	Detached bool `json:"detached,omitempty"`

	started func() // the daemon's [Job.Started]
}

type reply struct {
	Refused *failure `json:"refused,omitempty"` // why the runner did not accept the request
	Failed  *failure `json:"failed,omitempty"`  // why the script failed
	Started bool     `json:"started,omitempty"` // a detached script runs, and another reply will follow
}

// failure is an error of the runner's process.
type failure struct {
	Text   string        `json:"text"`
	Advice string        `json:"hint,omitempty"`
	Exit   int           `json:"exit,omitempty"`  // of a script that has run; -1 after a signal
	Start  bool          `json:"start,omitempty"` // see [StartError]
	Errno  syscall.Errno `json:"errno,omitempty"`
}

// exited is the error of a script that has run.
type exited interface {
	error
	ExitCode() int
}

func failureOf(err error) *failure {
	if err == nil {
		return nil
	}
	f := &failure{Text: err.Error(), Advice: hint.Of(err)}
	if exit, ok := errors.AsType[exited](err); ok {
		f.Exit = exit.ExitCode()
	}
	_, f.Start = errors.AsType[StartError](err)
	f.Errno, _ = errors.AsType[syscall.Errno](err)
	return f
}

// err returns an error that callers cannot tell from that of a local run.
func (f *failure) err() error {
	if f == nil {
		return nil
	}
	var err error = remoteError{f}
	switch {
	case f.Exit != 0:
		err = remoteExit{remoteError{f}}
	case f.Start:
		err = StartError{err}
	}
	if f.Advice != "" {
		return hint.Add(err, f.Advice)
	}
	return err
}

type remoteError struct{ f *failure }

func (e remoteError) Error() string { return e.f.Text }

func (e remoteError) Is(target error) bool { return e.f.Errno != 0 && errors.Is(e.f.Errno, target) }

type remoteExit struct{ remoteError }

func (e remoteExit) ExitCode() int { return e.f.Exit }
