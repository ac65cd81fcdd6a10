package testkit

import (
	"os"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// Stall makes each open(2) of a file block, as on a dead share, until release is called or the test ends. It takes
// a write lease (fcntl(2)), which the kernel breaks after 45 s.
func Stall(t testing.TB, path string) (release func()) {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	release = sync.OnceFunc(func() { _ = file.Close() })
	t.Cleanup(release)
	Eventually(t, "the lease is granted", func() bool { // a process that was just forked may have the file open
		_, err := unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_WRLCK)
		return err == nil
	})
	return release
}
