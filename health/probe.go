package health

import (
	"context"
	"io"
	"strings"
)

// Probe is the test that a check runs: a Script, HTTP, TCP, Unit, Process,
// PIDFile, Link, File or Own.
type Probe interface {
	// String describes the probe in a few words.
	String() string
	// run makes one run, with its output going to out.
	run(ctx context.Context, out io.Writer) error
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
	// OfService says that it asks the service, so that a restart excuses its failure; see [Monitor.SetRestarts].
	OfService bool
}

func (h HTTP) run(ctx context.Context, _ io.Writer) error    { return h.try(ctx) }
func (t TCP) run(ctx context.Context, _ io.Writer) error     { return t.try(ctx) }
func (u Unit) run(ctx context.Context, _ io.Writer) error    { return u.try(ctx) }
func (p Process) run(ctx context.Context, _ io.Writer) error { return p.try(ctx) }
func (p PIDFile) run(ctx context.Context, _ io.Writer) error { return p.try(ctx) }
func (l Link) run(ctx context.Context, _ io.Writer) error    { return l.try(ctx) }
func (f File) run(ctx context.Context, _ io.Writer) error    { return f.try(ctx) }

func (o Own) run(ctx context.Context, _ io.Writer) error { return o.Try(ctx) }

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
