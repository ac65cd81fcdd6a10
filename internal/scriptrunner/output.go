package scriptrunner

import (
	"fmt"
	"io"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/program"
)

// pipeSize is the default maximum pipe size for an unprivileged process, in bytes (fs.pipe-max-size, pipe(7)).
const pipeSize = 1 << 20

// capture calls run with a pipe for a script's output, which read consumes. After run it waits until read has
// got all of that, and at most [program.OutputGrace] for other writers.
//
// A service that the script leaves running inherits the pipe. It never gets SIGPIPE, because its end is
// also open for reading, and the pipe is drained for as long as the service lives. The same goes
// for a detached script, which may outlive this process.
func capture(detached bool, read func(io.Reader), run func(out *os.File) error) error {
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	if both, err := reopen(w, os.O_RDWR); err == nil { // without /proc it is an ordinary pipe
		_ = w.Close()
		w = both
	}
	_ = w.Chmod(0o622) // a script of another user may open /dev/stderr
	_, _ = unix.FcntlInt(w.Fd(), unix.F_SETPIPE_SZ, pipeSize)
	consumer := program.Consume(r, read)
	drain := sync.OnceFunc(func() { drainAfterExit(r, consumer.Ended()) })
	if detached {
		defer time.AfterFunc(program.OutputGrace, drain).Stop()
	}
	err = run(w)
	_ = w.Close()
	if !consumer.Wait(program.OutputGrace) {
		go drain()
	}
	return err
}

// reopen returns a new, blocking description of an open pipe.
func reopen(end *os.File, mode int) (*os.File, error) {
	raw, err := end.SyscallConn()
	if err != nil {
		return nil, err
	}
	var fd int
	if closed := raw.Control(func(old uintptr) {
		fd, err = unix.Open(fmt.Sprintf("/proc/self/fd/%d", old), mode|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	}); closed != nil {
		return nil, closed
	}
	if err != nil {
		return nil, err
	}
	_ = unix.SetNonblock(fd, false) // cannot fail on an open descriptor
	return os.NewFile(uintptr(fd), end.Name()), nil
}

// drainAfterExit keeps a shell ready that discards the output in r once this process has ended, however it
// ends. Otherwise a service would block on a full pipe some time after a restart of vipd. The shell ends with the
// output. Without a shell there is only the pipe's buffer.
func drainAfterExit(r *os.File, ended <-chan struct{}) {
	output, err := reopen(r, os.O_RDONLY)
	if err != nil {
		return
	}
	defer output.Close()
	watched, alive, err := os.Pipe()
	if err != nil {
		return
	}
	var shell *os.Process
	reaped, err := program.StartChild(func() (program.Child, error) {
		shell, err = os.StartProcess("/bin/sh", []string{"sh", "-c", "exec >/dev/null 2>&1; read -r _; exec cat <&3", "vipd-drain"}, &os.ProcAttr{
			Dir: "/", Env: []string{"PATH=/usr/bin:/bin"}, Files: []*os.File{watched, nil, nil, output}, Sys: &syscall.SysProcAttr{Setsid: true},
		})
		if err != nil {
			return program.Child{}, err
		}
		return program.Child{PID: shell.Pid, Outlives: true}, nil
	})
	_ = watched.Close()
	<-ended
	_ = alive.Close()
	if err == nil {
		_, _ = shell.Wait()
		reaped()
	}
}
