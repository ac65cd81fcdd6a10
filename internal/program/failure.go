package program

import (
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"strings"
	"syscall"

	"github.com/vipd/vipd/internal/hint"
)

// notFound is the exit status of a shell and env(1) if the program does not exist.
const notFound = 127

// exitError is the error of a program that has run, also in another process.
type exitError interface {
	error
	ExitCode() int
}

// Explain adds the command line argv to err, and a hint if there is a remedy. err says why the
// program could not be started, or how the program has exited. Explain may block on disk I/O.
func Explain(argv []string, err error) error {
	line := strings.Join(argv, " ")
	named := fmt.Errorf("%w (%s)", err, line) // reason first, in case the message is truncated
	_, isExit := errors.AsType[exitError](err)
	exit, isChild := errors.AsType[*exec.ExitError](err)
	if (isChild && exit.ExitCode() == notFound) || errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist) {
		if why := Runnable(argv[0]); why != nil {
			return hint.Add(fmt.Errorf("%w (%s)", why, line), hint.Of(why))
		}
	}
	switch {
	case isExit: // do not suggest running it manually: that could start the service on a second host
		return hint.Add(named, "what it printed is in the log of that host: journalctl -u vipd")
	case errors.Is(err, syscall.EPERM):
		return hint.Add(named, "running a script as another user requires root, CAP_SETUID and CAP_SETGID")
	case errors.Is(err, fs.ErrPermission):
		return hint.Add(named, "is it executable? `chmod +x "+hint.Quote(argv[0])+"`; can the script's user access its parent directories?")
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, exec.ErrNotFound):
		return hint.Add(named, "is the path right, and is the program on the script's #! line installed?")
	}
	return named
}
