package health

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
)

// Process checks that a process with the given name is running, in any
// namespace of this host. Zombies do not count.
type Process struct {
	// Name is the process name, as for pgrep -x, or the base name of its
	// executable. The kernel truncates process names to 15 bytes (TASK_COMM_LEN),
	// so a longer Name can only match an executable. Reading other processes'
	// executables needs CAP_SYS_PTRACE (proc_pid_exe(5)); without it, argv[0] is
	// used instead.
	Name string
}

// PIDFile checks that the process named in a PID file is running. PIDs are
// reused, so it may not be the process that wrote the file.
type PIDFile struct {
	Path string
}

// lastFound maps a name to the PID that last had it, so that only a missing process costs a scan of all.
var lastFound sync.Map //nolint:gochecknoglobals // a cache, verified on each use; a Process is a comparable value

func (p Process) is(pid int) bool {
	name, running := processState(pid)
	return running && (name == p.Name || executableName(pid) == p.Name)
}

func (p Process) try(ctx context.Context) error {
	if pid, known := lastFound.Load(p.Name); known && p.is(pid.(int)) {
		return nil
	}
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return err
	}
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		if p.is(pid) {
			lastFound.Store(p.Name, pid)
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return fmt.Errorf("no process called %s runs", p.Name)
}

// executableName returns the base name of a process's executable; empty if the
// process has exited or is a kernel thread.
func executableName(pid int) string {
	file, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
	switch {
	case errors.Is(err, fs.ErrPermission):
		return commandName(pid)
	case err != nil:
		return ""
	}
	return filepath.Base(strings.TrimSuffix(file, " (deleted)")) // the file was replaced, as in an upgrade
}

// commandName returns the base name of a process's argv[0], which any user can
// read (proc_pid_cmdline(5)).
func commandName(pid int) string {
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil {
		return ""
	}
	file, _, _ := bytes.Cut(line, []byte{0})
	if len(file) == 0 {
		return ""
	}
	return filepath.Base(string(file))
}

func (p PIDFile) try(context.Context) error {
	const most = 64 // ignore whatever follows the PID, as in postmaster.pid
	f, err := os.Open(p.Path)
	if err != nil {
		return err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, most))
	if err != nil {
		return err
	}
	pid, err := parsePID(text)
	if err != nil {
		return fmt.Errorf("%s: %w", p.Path, err)
	}
	if _, running := processState(pid); !running {
		return fmt.Errorf("process %d of %s does not run", pid, p.Path)
	}
	return nil
}

// parsePID reads the first word of a pid file.
func parsePID(text []byte) (int, error) {
	words := bytes.Fields(text)
	if len(words) == 0 {
		return 0, errors.New("holds no process id")
	}
	pid, err := strconv.ParseInt(string(words[0]), 10, 32)
	if err != nil || pid < 1 {
		return 0, fmt.Errorf("%q is not a process id", words[0])
	}
	return int(pid), nil
}

// processState returns the name of a process and whether it is running.
func processState(pid int) (name string, running bool) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return "", false // most likely the process has just ended
	}
	return parseStat(stat)
}

// parseStat reads the beginning of a line as in "4711 (httpd) S 1 …" (proc_pid_stat(5)). A name may contain anything.
func parseStat(stat []byte) (name string, running bool) {
	_, rest, ok := bytes.Cut(stat, []byte(" ("))
	command, fields, closed := bytes.CutLast(rest, []byte(") "))
	if !ok || !closed || len(fields) == 0 {
		return "", false
	}
	const (
		zombie = 'Z'
		dead   = 'X'
	)
	state := fields[0]
	return string(command), state != zombie && state != dead
}
