package lab

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestClientThatRunsLateStillGetsItsConnection(t *testing.T) {
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(ends[0])
	defer unix.Close(ends[1])
	if err := awaitWritable(ends[0], time.Now().Add(-time.Second)); err != nil {
		t.Error(err)
	}
}
