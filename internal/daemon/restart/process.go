package restart

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
)

// This file has both ends of the execve(2). The old process writes a manifest into a memfd, and names that descriptor
// in an environment variable. The manifest has the daemon's record, which this package does not interpret, and the
// numbers of the other inherited descriptors.
//
// The record replaces the quarantine of a normal start, so an old record must never be used: it would lack the promises
// made since. The record is therefore bound to the process ID, erased when it is read, and handed out only once.

const (
	// PlanCommand is the hidden command that prints a binary's [Plan].
	PlanCommand = "successor"

	manifestVariable = "VIPD_RESTART_FD" // the descriptor of the manifest
	planTimeout      = 30 * time.Second
)

// manifest is what a process passes on.
type manifest struct {
	// PID is that of the writer. execve keeps it, so any other process has got the manifest by mistake.
	PID    int `json:"pid"`
	Format int `json:"format"`
	// Files has the inherited descriptors by name.
	Files  map[string]int  `json:"files"`
	Record json.RawMessage `json:"record"`

	// Children lists the scripts that still run, which the new process must wait for.
	Children []program.Child `json:"children,omitempty"`
}

// Process is the running daemon's process. A nil Process has inherited nothing.
type Process struct {
	// Shield, if it is set, makes the process ignore the signals that would end its successor before that has installed its
	// handlers. It returns how to undo that.
	Shield func() (undo func())

	path      string                 // of the binary, as it was started: a symbolic link may lead elsewhere after an upgrade
	inspected map[string]os.FileInfo // the binary and the file of the last plan, by path

	mu sync.Mutex
	// inherited is what the previous process has passed on. Each part is removed when it is taken.
	inherited manifest
}

// Receive takes over what the previous process has passed on. Call Receive before any program is started, which would
// inherit the descriptors and the variable. The Process is usable even after an error, and has then inherited nothing.
func Receive() (*Process, error) {
	p := &Process{path: ownPath()}
	number, passed := os.LookupEnv(manifestVariable)
	if !passed {
		return p, nil
	}
	_ = os.Unsetenv(manifestVariable) // fails only for an invalid name
	m, err := readManifest(number)
	if err != nil {
		return p, fmt.Errorf("read the record of the previous process: %w", err)
	}
	// The descriptors have just crossed an execve, and so would be passed on to each script too.
	for _, fd := range m.Files {
		unix.CloseOnExec(fd)
	}
	p.inherited = m
	if m.PID != os.Getpid() || m.Format != Format {
		p.inherited.Record = nil
		p.CloseRest()
		return p, fmt.Errorf("the record is for process %d and has format %d", m.PID, m.Format)
	}
	program.InheritChildren(m.Children)
	return p, nil
}

// readManifest reads the manifest, and empties it for any other process that has the descriptor.
func readManifest(number string) (m manifest, err error) {
	fd, err := strconv.Atoi(number)
	if err != nil {
		return m, err
	}
	// The variable may be left over, and name any file. Only a sealed memfd is read and truncated.
	if seals, err := unix.FcntlInt(uintptr(fd), unix.F_GET_SEALS, 0); err != nil || seals&unix.F_SEAL_GROW == 0 {
		return m, fmt.Errorf("descriptor %d is no record", fd)
	}
	file := os.NewFile(uintptr(fd), "record")
	defer file.Close()
	text, err := io.ReadAll(io.NewSectionReader(file, 0, 1<<30))
	// The manifest is erased before it is used. A record that cannot be erased could be used twice, and so is refused.
	if err := errors.Join(err, file.Truncate(0)); err != nil {
		return m, err
	}
	return m, json.Unmarshal(text, &m)
}

// ownPath returns the name by which this binary was started, or else its real path.
func ownPath() string {
	resolved, _ := os.Executable() // Inspect reports an empty path
	candidates := []string{os.Args[0]}
	if !strings.Contains(os.Args[0], "/") {
		candidates = nil
		for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
			candidates = append(candidates, filepath.Join(dir, os.Args[0]))
		}
	}
	for _, name := range candidates {
		name, _ = filepath.Abs(name) // an empty name does not resolve
		if target, err := filepath.EvalSymlinks(name); err == nil && target == resolved {
			return name
		}
	}
	return resolved
}

// HasRecord reports whether [Process.Record] would return one.
func (p *Process) HasRecord() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.inherited.Record != nil
}

// Record returns the inherited record, once; otherwise nil.
func (p *Process) Record() []byte {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	record := p.inherited.Record
	p.inherited.Record = nil
	return record
}

// Descriptor returns an inherited descriptor, once, which the caller must close; otherwise -1.
func (p *Process) Descriptor(name string) int {
	if p == nil {
		return -1
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	fd, found := p.inherited.Files[name]
	delete(p.inherited.Files, name)
	if !found {
		return -1
	}
	return fd
}

// File is like Descriptor, and returns nil if there is none.
func (p *Process) File(name string) *os.File {
	if fd := p.Descriptor(name); fd >= 0 {
		return os.NewFile(uintptr(fd), name)
	}
	return nil
}

// CloseRest closes the inherited descriptors that nobody has taken.
func (p *Process) CloseRest() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, fd := range p.inherited.Files {
		_ = unix.Close(fd) // nothing was written
	}
	p.inherited.Files = nil
}

// Inspect runs the installed binary, and returns its plan for a configuration file.
func (p *Process) Inspect(ctx context.Context, file string) (plan Plan, err error) {
	if file, err = filepath.Abs(file); err != nil {
		return plan, err
	}
	var out bytes.Buffer
	var child *program.Process
	// The files are identified before the binary reads them, so that [Process.Exec] notices any change from here on.
	p.inspected = make(map[string]os.FileInfo)
	p.inspected[file], _ = os.Stat(file) // the plan reports the error
	if p.inspected[p.path], err = os.Stat(p.path); err == nil {
		child, err = program.Start(program.Command{Argv: []string{p.path, PlanCommand, "--config", file}}, &out)
	}
	if err != nil {
		return plan, hint.Add(fmt.Errorf("the installed binary %s cannot run: %w", p.path, err), "install vipd again")
	}
	ctx, cancel := context.WithTimeout(ctx, planTimeout)
	defer cancel()
	err = child.Wait(ctx, time.Second)
	if ctx.Err() != nil {
		return plan, hint.New("the installed binary "+p.path+" did not answer in time", "`"+hint.Quote(p.path)+" check` may show why")
	}
	if err == nil && json.Unmarshal(out.Bytes(), &plan) == nil && len(plan.Formats) > 0 {
		return plan, nil
	}
	said, _, _ := strings.Cut(strings.TrimSpace(out.String()), "\n")
	if said == "" && err != nil {
		said = err.Error()
	}
	return plan, hint.New(fmt.Sprintf("the installed binary %s is broken, or too old to take over from a running daemon (%.200q)", p.path, said),
		"if `"+hint.Quote(p.path)+" version` shows the intended release, restart vipd with systemctl, which hands over first")
}

// Exec replaces this process with the binary that Inspect has run. The call returns only on failure, which changes
// nothing.
func (p *Process) Exec(record []byte, files map[string]int) error {
	// The plan is only valid for the binary and the file that it was made from.
	for path, was := range p.inspected {
		if now, err := os.Stat(path); err != nil || !os.SameFile(now, was) || !now.ModTime().Equal(was.ModTime()) {
			return hint.New(path+" was changed during the restart", "run the command again")
		}
	}
	// No script may start between this list and the execve, or the next process would not know of it. The freeze waits
	// for the starts that are under way, which need the ForkLock, and so precedes that lock.
	running, thaw := program.FreezeChildren()
	defer thaw()
	syscall.ForkLock.Lock() // no script may inherit the descriptors
	defer syscall.ForkLock.Unlock()
	m := manifest{PID: os.Getpid(), Format: Format, Files: make(map[string]int), Record: record, Children: running}
	defer func() {
		for _, fd := range m.Files {
			_ = unix.Close(fd) // a duplicate
		}
	}()
	for name, fd := range files {
		// A duplicate lacks close-on-exec. The original keeps it, so that nothing has to be undone after a failure.
		inheritable, err := unix.Dup(fd)
		if err != nil {
			return fmt.Errorf("pass on %s: %w", name, err)
		}
		m.Files[name] = inheritable
	}
	addPacketSockets(m.Files)
	fd, err := unix.MemfdCreate("vipd-restart", unix.MFD_ALLOW_SEALING)
	if err != nil {
		return fmt.Errorf("create the record: %w", err)
	}
	file := os.NewFile(uintptr(fd), "record")
	defer file.Close()
	// The seal forbids growth, and so follows the write. The next process recognizes the record by the seal.
	if err = json.NewEncoder(file).Encode(m); err == nil {
		_, err = unix.FcntlInt(file.Fd(), unix.F_ADD_SEALS, unix.F_SEAL_GROW)
	}
	if err != nil {
		return fmt.Errorf("write the record: %w", err)
	}
	// The signals are ignored last, so that this process misses them for as short a time as possible.
	if p.Shield != nil {
		defer p.Shield()()
	}
	err = syscall.Exec(p.path, os.Args, append(os.Environ(), manifestVariable+"="+strconv.Itoa(fd))) //nolint:gosec // the daemon's own binary
	return fmt.Errorf("execute %s: %w", p.path, err)
}
