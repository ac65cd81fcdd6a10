package control_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/tier"
)

func TestTheClientSaysThatTheDaemonIsNotRunning(t *testing.T) {
	path := filepath.Join(t.TempDir(), "vipd.sock")
	want := &control.Error{
		Message: "the daemon is not running: nobody listens on " + path,
		Advice:  "`systemctl status vipd` says why; `systemctl start vipd` starts it",
		Code:    control.CodeFailed,
	}
	_, err := control.GetStatus.Call(t.Context(), control.NewClient(path, "vipd"))
	if d := cmp.Diff(want, control.ErrorOf(err)); d != "" {
		t.Errorf("without a socket (-want +got):\n%s", d)
	}

	dead, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	dead.SetUnlinkOnClose(false)
	_ = dead.Close()
	_, err = control.GetStatus.Call(t.Context(), control.NewClient(path, "vipd"))
	if d := cmp.Diff(want, control.ErrorOf(err)); d != "" {
		t.Errorf("with the socket of a dead daemon (-want +got):\n%s", d)
	}
}

func TestTheClientMakesSenseOfOddAnswers(t *testing.T) {
	tests := map[string]struct{ answer, want string }{
		"not JSON":        {response("200 OK", "hi"), "read the daemon's answer to status: invalid character 'h' looking for beginning of value"},
		"not our error":   {response("500 Oops", "hi"), "the daemon answered 500 Oops"},
		"too many millis": {response("200 OK", `{"cluster":{"detect_ms":1e99}}`), "read the daemon's answer to status: 1e99 milliseconds are too many"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			_, err := statusFrom(t, t.Context(), test.answer)
			if err == nil || err.Error() != test.want {
				t.Errorf("got %v, want %s", err, test.want)
			}
		})
	}
}

func response(status, body string) string {
	return fmt.Sprintf("HTTP/1.1 %s\r\nContent-Length: %d\r\n\r\n%s", status, len(body), body)
}

func TestTheClientSaysThatTheDaemonWentAway(t *testing.T) {
	tier.CI(t)
	_, err := statusFrom(t, t.Context(), "")
	refused(t, "a daemon that went away", err, control.CodeFailed)
}

func TestTheClientGivesUpWhenItsContextEnds(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	interrupted := errors.New("interrupted")
	cancel(interrupted)
	if _, err := statusFrom(t, ctx, ""); !errors.Is(err, interrupted) {
		t.Errorf("got %v, want %v", err, interrupted)
	}
}

// statusFrom asks a daemon for its status. The daemon sends answer and closes the connection.
func statusFrom(t *testing.T, ctx context.Context, answer string) (control.Status, error) {
	t.Helper()
	l, path := listen(t)
	defer l.Close()
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		_, _ = c.Read(make([]byte, 4096))
		_, _ = c.Write([]byte(answer))
	}()
	return control.GetStatus.Call(ctx, control.NewClient(path, "vipd"))
}

// fullListener returns a listener whose backlog is full, so that the kernel refuses further connections.
func fullListener(t *testing.T) (net.Listener, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "vipd.sock")
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	file := os.NewFile(uintptr(fd), path)
	defer file.Close()
	if err := errors.Join(unix.Bind(fd, &unix.SockaddrUnix{Name: path}), unix.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	l, err := net.FileListener(file)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	waiting, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	_ = waiting.Close() // it keeps its place until it is accepted
	return l, path
}

func TestADaemonThatIsStoppedForLongDoesNotAnswer(t *testing.T) {
	tier.CI(t)
	_, path := fullListener(t)
	_, err := control.GetStatus.Call(t.Context(), control.NewClient(path, "vipd"))
	if err == nil || !strings.Contains(err.Error(), "the daemon does not answer on ") {
		t.Errorf("got %v", err)
	}
}

func TestClientWaitsWhileTheBacklogIsFull(t *testing.T) {
	l, path := fullListener(t)
	server := &http.Server{
		Handler:           http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("{}")) }),
		ReadHeaderTimeout: time.Minute,
	}
	defer server.Close()
	late := time.AfterFunc(200*time.Millisecond, func() { _ = server.Serve(l) })
	defer late.Stop()
	if _, err := control.GetStatus.Call(t.Context(), control.NewClient(path, "vipd")); err != nil {
		t.Error(err)
	}
}
