package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/restart"
	"github.com/vipd/vipd/test/tier"
)

// slowDaemon freezes once the operator has been told of the wait.
type slowDaemon struct {
	told chan struct{}
}

func (d slowDaemon) Freeze(ctx context.Context) error {
	control.SetProgress(ctx, "vm1 → vm2, 100%")
	select {
	case <-d.told:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (d slowDaemon) Write(p []byte) (int, error) {
	d.told <- struct{}{}
	return len(p), nil
}

func TestSlowCommandSaysOnStderrWhatItWaitsFor(t *testing.T) {
	tier.CI(t)
	socket, d := filepath.Join(t.TempDir(), "vipd.sock"), slowDaemon{told: make(chan struct{}, 8)}
	l := claim(t, socket)
	ctx, stop := context.WithTimeout(t.Context(), 15*control.ProgressDelay)
	var serving sync.WaitGroup
	defer serving.Wait()
	defer stop()
	serving.Go(func() {
		_ = control.Serve(ctx, l, []control.Handler{control.PostFreeze.Handle(d.Freeze)}, zap.NewNop())
	}) // the command reports a failure
	var stdout, stderr strings.Builder
	code := run(ctx, []string{"freeze", "--socket", socket, "-o", "json"}, strings.NewReader(""), &stdout, io.MultiWriter(&stderr, d))
	if code != 0 || stdout.String() != "{}\n" || stderr.String() != "waiting for vm1 → vm2, 100%\n" {
		t.Errorf("exit code %d, stdout %q, stderr %q", code, &stdout, &stderr)
	}
}

// A daemon reads the plan from stdout and stderr together, so another word would make it refuse the restart.
func TestRestartPlanPrintsNothingElseWhileTheDaemonIsSlow(t *testing.T) {
	tier.CI(t)
	dir := t.TempDir()
	socket, file := filepath.Join(dir, "vipd.sock"), filepath.Join(dir, "vipd.yaml")
	defer claim(t, socket).Close() // nobody answers
	if err := os.WriteFile(file, fmt.Appendf(nil, "node: {witness: true}\nsocket: %s\ndata_dir: %s\n", socket, dir), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	began := time.Now()
	code := run(t.Context(), []string{restart.PlanCommand, "--config", file}, strings.NewReader(""), &out, &out)
	if code != 0 || !json.Valid([]byte(out.String())) || time.Since(began) < control.ProgressDelay {
		t.Errorf("exit code %d after %v: %s", code, time.Since(began), &out)
	}
}
