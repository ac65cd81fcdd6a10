package main

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"
)

func main() { os.Exit(run(os.Args[1:], 30*time.Second, os.Stderr)) }

// run runs and checks the command in args. After the end of the command, its other processes may
// take up to grace to end.
func run(args []string, grace time.Duration, stderr *os.File) int {
	if len(args) == 0 {
		fmt.Fprintln(stderr, "usage: remains COMMAND…")
		return 2
	}
	// The command gets SIGINT too, and ends; then this program checks what is left. It would inherit signal.Ignore.
	signal.Notify(make(chan os.Signal, 1), unix.SIGINT)
	code, left, err := watch(args, grace, stderr)
	if err != nil {
		fmt.Fprintln(stderr, "remains:", err)
		return 1
	}
	for _, what := range left {
		fmt.Fprintln(stderr, "remains: left is", what)
	}
	if len(left) > 0 && code == 0 {
		return 1
	}
	return code
}

// watch runs the command. It returns the exit code and a list of what the command has left. watch
// also removes what is left.
func watch(args []string, grace time.Duration, stderr *os.File) (code int, left []string, err error) {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return 0, nil, fmt.Errorf("become the parent of what is left: %w", err)
	}
	dir := fmt.Sprintf("/tmp/t%x", os.Getpid()) // short, because paths of sockets are limited
	_ = os.RemoveAll(dir)                       // from an earlier process with this id
	if err := os.Mkdir(dir, 0o755); err != nil {
		return 0, nil, err
	}
	defer os.RemoveAll(dir)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = append(os.Environ(), "TMPDIR="+dir)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, stderr
	if err := cmd.Start(); err != nil {
		return 0, nil, err
	}
	status, err := await(cmd.Process.Pid)
	if err != nil {
		return 0, nil, err
	}
	if code = status.ExitStatus(); status.Signaled() {
		code = 128 + int(status.Signal())
	}
	return code, append(processes(grace), files(dir)...), nil
}
