package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// newTerminal returns both ends of a terminal of 80 × 10 characters (pty(7)): what the user sees and
// types, and what a command has as standard input and output.
func newTerminal(t *testing.T) (user, command *os.File) {
	t.Helper()
	user, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = user.Close() })
	fd := int(user.Fd())
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Col: 80, Row: 10}); err != nil {
		t.Fatal(err)
	}
	command, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = command.Close() })
	return user, command
}

// awaitText reads until the text has appeared, and returns what it has read.
func awaitText(t *testing.T, from io.Reader, text string) string {
	t.Helper()
	var seen strings.Builder
	for part := make([]byte, 4096); !strings.Contains(seen.String(), text); {
		n, err := from.Read(part)
		if err != nil {
			t.Fatalf("%v after %q, without %q", err, seen.String(), text)
		}
		seen.Write(part[:n])
	}
	return seen.String()
}

// watched starts vipd status --watch on vm1 of a new cluster. stop is Ctrl-C.
func watched(t *testing.T, stdout io.Writer) (w world, stop func()) {
	t.Helper()
	w = newWorld(t)
	w.enter(t, "vm1", "vipd init")
	ctx, cancel := context.WithCancel(t.Context())
	code := make(chan int, 1)
	var stderr strings.Builder
	go func() {
		code <- run(ctx, []string{"status", "--watch", "--config", w.config("vm1")}, strings.NewReader(""), stdout, &stderr)
	}()
	return w, func() {
		t.Helper()
		cancel()
		if code := <-code; code != 0 || stderr.String() != "" {
			t.Errorf("exit %d, and %q on stderr", code, stderr.String())
		}
	}
}

func TestWatchPrintsALineForEachChange(t *testing.T) {
	tier.CI(t)
	from, to := io.Pipe()
	w, stop := watched(t, to)
	first := awaitText(t, from, "\n")
	if !regexp.MustCompile(`^[-0-9]+ [:0-9]+ vm1 \(this host\) holds 42.159.241.126; one voter: .*\n$`).MatchString(first) {
		t.Errorf("got %q", first)
	}
	w.enter(t, "vm2", "vipd join 10.11.12.4 --token vipd1.model1")
	if second := awaitText(t, from, "\n"); !strings.Contains(second, "; all is well") {
		t.Errorf("got %q", second)
	}
	w.enter(t, "vm1", "vipd witness add azure://example/vipd")
	w.cluster.Cut()
	awaitText(t, from, " this host knows of no holder of 42.159.241.126; ")
	go func() { _, _ = io.Copy(io.Discard, from) }()
	defer from.Close()
	stop()
}

func TestWatchRedrawsATerminal(t *testing.T) {
	t.Setenv("TERM", "xterm")
	t.Setenv("NO_COLOR", "1")
	user, command := newTerminal(t)
	_, stop := watched(t, command)
	screen := awaitText(t, user, "\x1b[J")
	stop()
	testkit.Golden(t, "testdata/watch.txt", strings.NewReplacer("\r", "", "\x1b", "ESC").Replace(screen)+"\n")
}

func TestOnATerminalTheUserIsAsked(t *testing.T) {
	tests := map[string]struct {
		typed string
		flags []string
		asked string
		want  string // how the error begins
	}{
		"no":        {"n\n", nil, "vipd remove vm9: remove that host from the cluster permanently? [y/N] ", "vipd: nothing was done\n"},
		"no answer": {"\x04", nil, "vipd remove vm9: remove that host from the cluster permanently? [y/N] ", "vipd: nothing was done\n"},
		"yes":       {"y\n", nil, "vipd remove vm9: remove that host from the cluster permanently? [y/N] ", `vipd: there is no member "vm9"`},
		"--yes":     {"", []string{"--yes"}, "", `vipd: there is no member "vm9"`},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.enter(t, "vm1", "vipd init")
			user, command := newTerminal(t)
			if _, err := user.WriteString(test.typed); err != nil {
				t.Fatal(err)
			}
			var stdout, stderr strings.Builder
			run(t.Context(), append([]string{"remove", "vm9", "--config", w.config("vm1")}, test.flags...), command, &stdout, &stderr)
			if rest, ok := strings.CutPrefix(stderr.String(), test.asked); !ok || !strings.HasPrefix(waitLine.ReplaceAllString(rest, ""), test.want) {
				t.Errorf("got %q, want %q and then %q", stderr.String(), test.asked, test.want)
			}
		})
	}
}

func TestCtrlCIsNoAnswer(t *testing.T) {
	w := newWorld(t)
	_, command := newTerminal(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var stdout, stderr strings.Builder
	code := run(ctx, []string{"rotate", "--config", w.config("vm1")}, command, &stdout, &stderr)
	if code != control.CodeFailed || !strings.HasSuffix(stderr.String(), "\nvipd: nothing was done\n") {
		t.Errorf("exit %d, and %q", code, stderr.String())
	}
}
