package testkit

import (
	"syscall"
	"testing"
	"time"
)

// ProcessorTime returns the processor time that the test's process has used so far. Unlike the time of
// a clock, the difference of two values says what a call costs, also on a busy machine.
func ProcessorTime(t testing.TB) time.Duration {
	t.Helper()
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		t.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
