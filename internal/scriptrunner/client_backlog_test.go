package scriptrunner

import (
	"errors"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestFullBacklogMeansThatTheRunnerIsBehind(t *testing.T) {
	socket := t.TempDir() + "/s"
	listener, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(listener)
	if err := errors.Join(unix.Bind(listener, &unix.SockaddrUnix{Name: socket}), unix.Listen(listener, 0)); err != nil {
		t.Fatal(err)
	}
	first, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket}) // takes the only place
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if _, err := exchange(t.Context(), socket, briefAcceptTimeout, request{}, nil); !errors.Is(err, errSilent) {
		t.Errorf("while the backlog stays full: %v", err)
	}
	time.AfterFunc(briefAcceptTimeout, func() {
		accepted, _, _ := unix.Accept(listener)
		_ = unix.Close(accepted)
	})
	second, err := dial(t.Context(), socket, time.Now().Add(time.Minute))
	if err != nil {
		t.Fatalf("once it has room: %v", err)
	}
	_ = second.Close()
}
