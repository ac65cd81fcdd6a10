package main

import (
	"context"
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
