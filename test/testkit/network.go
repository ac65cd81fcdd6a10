package testkit

import (
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// OwnNetwork gives the rest of the test a separate network namespace, in which lo is up. The thread
// is not used again, and the namespace ends with the thread. Subtests are outside of the namespace.
func OwnNetwork(t testing.TB) {
	t.Helper()
	runtime.LockOSThread()
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatalf("make a network namespace: %v (run the tests as root: sudo make test)", err)
	}
	IP(t, "link", "set", "lo", "up")
}

// IP runs ip(8) in the network namespace of the calling thread.
func IP(t testing.TB, args ...string) {
	t.Helper()
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		t.Fatalf("ip %s: %v: %s (package iproute2)", strings.Join(args, " "), err, out)
	}
}
