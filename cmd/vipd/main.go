package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"
)

func main() {
	// This comes first, since any user can read a token for as long as it is among the arguments.
	if err := hideToken(os.Args); err != nil {
		os.Exit(report(os.Stderr, err))
	}
	if os.Getpid() == 1 && slices.Contains(os.Args, "run") {
		code, err := runAsInit()
		os.Exit(max(code, report(os.Stderr, err)))
	}
	if survivesTerminal(os.Args[1:]) {
		outliveTerminal()
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if !slices.Contains(os.Args, "run") { // the daemon handles a second signal by itself
		context.AfterFunc(ctx, stop) // a second signal ends even a command that is stuck in a system call
	}
	os.Exit(run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// run executes the command in args and returns the exit code. Results go to
// stdout, everything else to stderr. Cancelling ctx requests a graceful stop.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	root := newRoot() //nolint:contextcheck // cobra hands ctx to the command that is meant
	root.SetArgs(args)
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)
	c, err := root.ExecuteContextC(sayWaits(ctx, stderr))
	return report(stderr, asPlugin(c, args, err))
}

// survivesTerminal reports whether the command in args changes something, and must therefore finish without its
// terminal. An operator who is logged in through a VIP loses the terminal as soon as the command moves that VIP.
func survivesTerminal(args []string) bool {
	c, _, err := newRoot().Find(args)
	if err != nil || !c.HasParent() || c.Name() == "serve" { // a server has no end to reach
		return false
	}
	for c.Parent().HasParent() {
		c = c.Parent()
	}
	return c.GroupID == groupCluster || slices.Contains([]string{"close", "cutover", "recover", "release", "reload", "restart"}, c.Name())
}

// outliveTerminal drops SIGHUP, and turns SIGPIPE into the error of the write. It catches the signals, since the
// programs that the command starts would inherit the effect of [signal.Ignore].
func outliveTerminal() { signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGPIPE) }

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
