package scriptrunner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/internal/diag"
)

// SocketVariable is the environment variable in which the daemon's unit names the runner's socket.
const SocketVariable = "VIPD_SCRIPT_RUNNER"

// Dispatcher decides where a daemon's scripts run, and remembers what went wrong with that. It outlives reloads.
type Dispatcher struct {
	// Guard is for the files of the daemon's scripts.
	Guard Guard

	file      string // the configuration file
	socket    string // of the runner; empty if there is none for this process
	sandboxed bool   // this process runs in a sandbox

	silent atomic.Bool // the runner did not accept the last connection in time

	mu          sync.Mutex
	unavailable map[string]*failure          // by script: why the runner did not take the last request
	denied      map[string]map[string]string // by script and state: the permission error of the last run
}

// NewDispatcher returns the Dispatcher of this process. It uses a runner only if the unit names one, and this
// process is root in a sandbox: other users must not gain root, and without a sandbox there is no need.
func NewDispatcher(file string) *Dispatcher {
	noNewPrivileges, fewCapabilities := restrictions()
	socket := os.Getenv(SocketVariable)
	if os.Geteuid() != 0 || (!noNewPrivileges && !fewCapabilities) {
		socket = ""
	}
	if absolute, err := filepath.Abs(file); err == nil {
		file = absolute
	}
	return newDispatcher(file, socket, noNewPrivileges && fewCapabilities)
}

func newDispatcher(file, socket string, sandboxed bool) *Dispatcher {
	return &Dispatcher{file: file, socket: socket, sandboxed: sandboxed, unavailable: make(map[string]*failure), denied: make(map[string]map[string]string)}
}

// Route says where one script runs. The zero Route runs it as a child of this process.
type Route struct {
	Spec       Spec
	Dispatcher *Dispatcher
}

// remote reports whether the script is meant for the runner.
func (r Route) remote() bool {
	return r.Dispatcher != nil && r.Dispatcher.socket != "" && !r.Spec.Sandboxed
}

// Run validates and runs the script, and kills it when ctx is done. It returns only when nothing of the run is
// left, except what a finished script has left in the background. On a dead file system that may be never, so call
// it through program.Call. timeout is the time that the caller allows.
func (r Route) Run(ctx context.Context, timeout time.Duration, j Job) error {
	j.Command.Umask = r.Spec.Umask
	if r.Dispatcher == nil {
		return capture(j.Command.Detached, j.Read, func(out *os.File) error { return j.execute(ctx, out) })
	}
	var seen denials
	confined := false
	err := capture(j.Command.Detached, func(output io.Reader) { j.Read(io.TeeReader(output, &seen)) }, func(out *os.File) error {
		if r.remote() {
			req := request{Op: opRun, Args: j.Command.Argv[min(len(r.Spec.Command), len(j.Command.Argv)):], Env: j.Command.Env}
			req.Detached = j.Command.Detached
			req.started = j.Started
			if j.Fence != nil {
				req.Args = []string{string(j.Fence.Action), j.Fence.Host}
			}
			if taken, err := r.Dispatcher.ask(ctx, timeout, req, out, r.Spec); taken {
				return err
			}
		}
		confined = r.Dispatcher.sandboxed
		return j.execute(ctx, out)
	})
	if !confined {
		r.note(j, "")
		return err
	}
	r.note(j, seen.found())
	if _, ran := errors.AsType[exited](err); ran { // many programs fail there without a message
		return fmt.Errorf("%w in the sandbox", err)
	}
	return err
}

// Vet has the runner validate the script, which may involve files and users that the daemon cannot access. If
// the script would not run there, taken is false and the caller validates it. Vet may block on disk I/O.
//
//nolint:contextcheck,nolintlint // silences the callers: disk I/O cannot be cancelled, so they use a Guard
func (r Route) Vet() (taken bool, err error) {
	if !r.remote() {
		return false, nil
	}
	return r.Dispatcher.ask(context.Background(), InspectTimeout, request{Op: opVet}, nil, r.Spec)
}

// note records the permission error that a run has printed, or that there was none.
func (r Route) note(j Job, message string) {
	d := r.Dispatcher
	id := r.Spec.id()
	state := ""
	if r.Spec.states() != nil { // one state's run says nothing about the other branches of the script
		state = j.Command.Argv[len(j.Command.Argv)-2]
	} else if r.Spec.Key == CloudKey {
		state = j.Command.Argv[len(j.Command.Argv)-1]
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if message == "" {
		delete(d.denied[id], state)
		return
	}
	if d.denied[id] == nil {
		d.denied[id] = make(map[string]string)
	}
	d.denied[id][state] = message
}

// ask sends a request about some scripts, and records whether the runner took it.
func (d *Dispatcher) ask(ctx context.Context, timeout time.Duration, req request, out *os.File, specs ...Spec) (taken bool, err error) {
	req.File = d.file
	for _, s := range specs {
		req.Scripts = append(req.Scripts, s.id())
	}
	acceptTimeout := min(max(timeout/2, minAcceptTimeout), maxAcceptTimeout)
	if d.silent.Load() && req.Op != opRegister {
		acceptTimeout = briefAcceptTimeout
	}
	err, unavailable := ask(ctx, d.socket, acceptTimeout, req, out)
	if ctx.Err() == nil {
		d.silent.Store(errors.Is(unavailable, errSilent))
		d.mu.Lock()
		defer d.mu.Unlock()
		for _, id := range req.Scripts {
			d.unavailable[id] = failureOf(unavailable)
		}
	}
	return unavailable == nil, err
}

// Register makes sure that the runner knows the scripts, so that they keep working if the file changes. The runner
// exits after a minute without a request, and systemd cannot start it during a shutdown, so call Register more
// often than that.
func (d *Dispatcher) Register(ctx context.Context, specs []Spec) {
	specs = slices.DeleteFunc(slices.Clone(specs), func(s Spec) bool { return !Route{s, d}.remote() })
	if len(specs) > 0 {
		_, _ = d.ask(ctx, InspectTimeout, request{Op: opRegister}, nil, specs...) // Diagnostics has the result
	}
}

// Diagnostics returns the problems of the sandbox and the runner that concern these scripts.
func (d *Dispatcher) Diagnostics(specs []Spec) (found []diag.Diagnostic) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var unavailable *failure
	for _, s := range specs {
		id := s.id()
		if unavailable == nil {
			unavailable = d.unavailable[id]
		}
		if states := slices.Sorted(maps.Keys(d.denied[id])); len(states) > 0 {
			found = append(found, diag.ScriptDenied(s.Key, states[0], d.denied[id][states[0]], d.confinement(s)))
		}
	}
	if unavailable != nil {
		unit := "vipd-scripts"
		if instance := strings.TrimSuffix(filepath.Base(d.socket), ".sock"); instance != "vipd" {
			unit += "@" + instance
		}
		found = append(found, diag.ScriptRunnerUnavailable(unit, unavailable.Text, unavailable.Advice))
	}
	return found
}

func (d *Dispatcher) confinement(s Spec) diag.Confinement {
	switch {
	case os.Geteuid() != 0:
		return diag.Unprivileged
	case s.Sandboxed:
		return diag.Configured
	}
	return diag.NoRunner
}
