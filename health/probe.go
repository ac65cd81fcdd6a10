package health

import (
	"context"
	"io"
	"strings"

	"github.com/vipd/vipd/program"
)

// Probe is the test that a check runs: a Script, HTTP, TCP, Unit, Process,
// PIDFile, Link, File or Own.
type Probe interface {
	// String describes the probe in a few words.
	String() string
	// start starts a run with its output going to out. It does not wait for the
	// result.
	start(out io.Writer) (*program.Process, error)
}

// Own is a custom probe that the caller implements.
type Own struct {
	// What describes the probe in a few words.
	What string
	// Try runs the probe. It must return promptly once ctx is done.
	Try func(ctx context.Context) error
	// Changed, if set, is called before each run. The channel tells when the result may have changed, and
	// the next run then starts at once.
	Changed func() <-chan struct{}
}

func (h HTTP) start(io.Writer) (*program.Process, error)    { return program.Call(h.try), nil }
func (t TCP) start(io.Writer) (*program.Process, error)     { return program.Call(t.try), nil }
func (u Unit) start(io.Writer) (*program.Process, error)    { return program.Call(u.try), nil }
func (p Process) start(io.Writer) (*program.Process, error) { return program.Call(p.try), nil }
func (p PIDFile) start(io.Writer) (*program.Process, error) { return program.Call(p.try), nil }
func (l Link) start(io.Writer) (*program.Process, error)    { return program.Call(l.try), nil }
func (f File) start(io.Writer) (*program.Process, error)    { return program.Call(f.try), nil }

func (o Own) start(io.Writer) (*program.Process, error) { return program.Call(o.Try), nil }

func (s Script) String() string  { return strings.Join(s.Command, " ") }
func (h HTTP) String() string    { return "GET " + h.redact(h.URL) }
func (t TCP) String() string     { return "connect to " + t.Address.String() }
func (u Unit) String() string    { return "unit " + u.Name }
func (p Process) String() string { return "process " + p.Name }
func (p PIDFile) String() string { return "pid file " + p.Path }
func (l Link) String() string    { return "link " + l.Name }
func (o Own) String() string     { return o.What }

func (f File) String() string {
	if f.Absent {
		return "no file " + f.Path
	}
	return "file " + f.Path
}
