package main

import (
	"os"
	"os/signal"
	"slices"
	"syscall"
)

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
