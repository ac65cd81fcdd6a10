package program

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// OutputGrace is how long vipd waits for the end of a program's output after the program's exit: a
// process that the program started may still hold the pipe.
const OutputGrace = 100 * time.Millisecond

// searchPath is the PATH of programs. It is systemd's default
// (systemd.exec(5)), so that scripts behave the same however vipd was started.
const searchPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// Command says which program to start, and as which user.
type Command struct {
	// Argv is the program and its arguments. No shell runs the program. Its working directory is /.
	Argv []string
	// Env is added to PATH, LANG and HOME, the rest of the environment.
	Env []string
	// User is the account that runs the program.
	User User
	// Umask is the program's file mode creation mask in octal digits; empty for that of this process.
	Umask string
	// Input is the program's standard input.
	Input string
	// Detached lets the program outlive this process.
	Detached bool
}

// Start starts a program as the leader of a new process group, with standard
// output and standard error going to out. A file without a #! line is run by
// /bin/sh, as execvp(3) does.
//
// Processes that the program leaves running are not killed. If out is an
// [*os.File], they can keep writing to it. Otherwise their output is closed
// OutputGrace after the program exits, once out has got what was written by then.
//
// Start may block on disk I/O.
func Start(c Command, out io.Writer) (*Process, error) {
	if err := c.User.validate(); err != nil {
		return nil, err
	}
	if c.Umask != "" || mayHang(c.Argv[0]) {
		if err := Runnable(c.Argv[0]); err != nil {
			return nil, err
		}
		c.Argv = c.throughShell()
	}
	p, err := c.start(out)
	if errors.Is(err, syscall.ENOEXEC) {
		if err := garbled(c.Argv[0]); err != nil {
			return nil, err
		}
		c.Argv = append([]string{"/bin/sh"}, c.Argv...)
		return c.start(out)
	}
	return p, err
}

// throughShell returns the arguments of a shell that replaces itself with the program. The shell sets the umask, which
// this process could set only for all its threads.
func (c Command) throughShell() []string {
	script := `exec "$0" "$@"`
	if c.Umask != "" {
		script = "umask " + hint.Quote(c.Umask) + " && " + script
	}
	return append([]string{"/bin/sh", "-c", script}, c.Argv...)
}

// mayHang reports whether a program or its interpreter is on another disk than /bin/sh, or on a share. A shell
// must then execute it: Go forks with vfork(2), so an execve(2) that hangs would stop this whole process at its
// next garbage collection.
func mayHang(program string) bool {
	var shell unix.Stat_t
	if !filepath.IsAbs(program) || unix.Stat("/bin/sh", &shell) != nil {
		return false
	}
	elsewhere := func(path string) bool {
		var file unix.Stat_t
		var system unix.Statfs_t
		return unix.Stat(path, &file) == nil && file.Dev != shell.Dev && unix.Statfs(path, &system) == nil && system.Type != unix.TMPFS_MAGIC
	}
	if elsewhere(program) {
		return true
	}
	line, script := strings.CutPrefix(firstLine(program), "#!")
	words := strings.Fields(line)
	return script && len(words) > 0 && elsewhere(words[0])
}

func (c Command) start(out io.Writer) (*Process, error) {
	//nolint:noctx,gosec // a context kills the process alone, not its group; the program is the operator's
	cmd := exec.Command(c.Argv[0], c.Argv[1:]...)
	cmd.Env = append([]string{"PATH=" + searchPath, "LANG=C.UTF-8", "HOME=" + c.User.home()}, c.Env...)
	cmd.Dir = "/"
	out, finishOutput, err := forward(out)
	if err != nil {
		return nil, err
	}
	cmd.Stdout = out
	cmd.Stderr = out
	if c.Input != "" {
		cmd.Stdin = strings.NewReader(c.Input)
	}
	cmd.WaitDelay = OutputGrace // for the input
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: c.User.Credential}
	if !c.Detached {
		cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	}
	var killing sync.Once
	kill := func() { killing.Do(func() { killGroup(cmd.Process.Pid) }) }
	var killed atomic.Bool
	p := &Process{kill: func() {
		killed.Store(true)
		go kill()
	}, exited: make(chan struct{})}
	started := make(chan error)
	go func() {
		// The kernel sends Pdeathsig when the thread that started the child exits
		// (prctl(2)), so keep this thread until the child has exited.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		reaped, err := StartChild(func() (Child, error) {
			if err := cmd.Start(); err != nil {
				return Child{}, err
			}
			return Child{PID: cmd.Process.Pid, Outlives: c.Detached}, nil
		})
		started <- err
		if err != nil {
			return
		}
		defer close(p.exited)
		defer reaped()
		if err := cmd.Wait(); !errors.Is(err, exec.ErrWaitDelay) {
			p.err = err
		}
		p.err = cmp.Or(p.err, finishOutput())
		if killed.Load() {
			kill() // waits for the rest of the group
		}
	}()
	if err := <-started; err != nil {
		_ = finishOutput() // there is none
		return nil, err
	}
	resetOOMScore(cmd.Process.Pid)
	return p, nil
}

// resetOOMScore resets the program's oom_score_adj to the default (proc(5)).
// Otherwise a service started by a script would inherit the value from vipd's
// unit, which makes the kernel kill nearly everything else first. Failure is
// ignored.
func resetOOMScore(pid int) {
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), []byte("0"), 0)
}

// forward returns a file for a program's output that leads to out. Call finish after the program's exit; it returns the
// error of out. Package exec would drop what it has not read at the end of its WaitDelay.
func forward(out io.Writer) (file io.Writer, finish func() error, err error) {
	if _, isFile := out.(*os.File); isFile || out == nil {
		return out, func() error { return nil }, nil
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	var failure error
	consumer := Consume(r, func(output io.Reader) { _, failure = io.Copy(out, output) })
	return w, func() error {
		_ = w.Close()
		if consumer.Wait(OutputGrace) {
			return failure
		}
		_ = r.Close()
		<-consumer.Ended()
		return nil // out has taken all of the program's own output
	}, nil
}

// User is an account of this host. The zero value is the user of this process.
type User struct {
	// Name is the name of the account.
	Name string
	// Credential holds the account's UID, GID and supplementary groups. If Name
	// is set and Credential is nil, [Start] fails.
	Credential *syscall.Credential
	// Home is HOME for the program; empty means /root.
	Home string
}

// validate rejects a name without a Credential: the script would run as root.
func (u User) validate() error {
	if u.Name != "" && u.Credential == nil {
		return fmt.Errorf("the user %s has not been resolved", u.Name)
	}
	return nil
}

func (u User) home() string {
	if u.Home == "" {
		return "/root"
	}
	return u.Home
}
