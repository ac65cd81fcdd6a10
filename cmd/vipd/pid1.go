package main

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

// runAsInit acts as a minimal init, for when vipd is PID 1 in a container. It
// runs this program as a child with the same arguments, forwards signals to it,
// reaps zombies, and returns the child's exit code. The kernel reparents all
// orphans to PID 1, and kills the container's other processes when it exits.
func runAsInit() (code int, err error) {
	program, err := os.Executable()
	if err != nil {
		return 0, fmt.Errorf("find this program: %w", err)
	}
	signals := make(chan os.Signal, 16)
	signal.Notify(signals)
	daemon, err := os.StartProcess(program, os.Args, &os.ProcAttr{Files: []*os.File{os.Stdin, os.Stdout, os.Stderr}}) //nolint:gosec // itself
	if err != nil {
		return 0, fmt.Errorf("start the daemon: %w", err)
	}
	go func() {
		for s := range signals {
			if s != syscall.SIGCHLD && s != syscall.SIGURG { // these two signals are for this process
				_ = syscall.Kill(daemon.Pid, s.(syscall.Signal)) // the child may just have exited
			}
		}
	}()
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, 0, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return 0, fmt.Errorf("wait for the daemon: %w", err)
		case pid == daemon.Pid && status.Signaled():
			return 128 + int(status.Signal()), nil
		case pid == daemon.Pid:
			return status.ExitStatus(), nil
		}
	}
}
