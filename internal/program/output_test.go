package program

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/vipd/vipd/test/testkit"
)

// slowWriter is as late as a reader on a busy machine.
type slowWriter struct{ text strings.Builder }

func (w *slowWriter) Write(p []byte) (int, error) {
	if w.text.Len() == 0 {
		time.Sleep(3 * OutputGrace)
	}
	return w.text.Write(p)
}

func TestOutputReachesASlowWriterWhole(t *testing.T) {
	for name, child := range map[string]string{"no child": "true", "a child keeps the pipe": "sleep 1000"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var out slowWriter
			pid := t.TempDir() + "/pid"
			p, err := Start(Command{Argv: []string{"/bin/sh", "-c", child + " & echo $! >" + pid + "; printf %50000s end"}}, &out)
			if err != nil {
				t.Fatal(err)
			}
			if err := p.Wait(t.Context(), 0); err != nil || out.text.Len() != 50000 {
				t.Errorf("got %d of 50000 bytes: %v", out.text.Len(), err)
			}
			if testkit.Running(t, pid) {
				_ = syscall.Kill(testkit.PID(t, pid), syscall.SIGKILL)
			}
		})
	}
}

// SIGPIPE ends the child.
func TestOutputOfAChildThatWritesOnIsNotAwaited(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	pid := t.TempDir() + "/pid"
	p, err := Start(Command{Argv: []string{"/bin/sh", "-c", "yes & echo $! >" + pid}}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Wait(ctx, 0); err != nil {
		t.Error(err)
	}
	testkit.Eventually(t, "the child ends", func() bool { return !testkit.Running(t, pid) })
}

type fullWriter struct{}

func (fullWriter) Write([]byte) (int, error) { return 0, os.ErrClosed }

func TestOutputThatCannotBeWrittenFailsTheRun(t *testing.T) {
	p, err := Start(Command{Argv: []string{"/bin/echo"}}, fullWriter{})
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Wait(t.Context(), 0); !errors.Is(err, os.ErrClosed) {
		t.Errorf("got %v", err)
	}
}
