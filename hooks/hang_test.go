package hooks

import (
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

func TestTimeoutCoversThePermissionCheck(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	share := make(chan struct{})
	defer close(share)
	var calls atomic.Int32
	cfg := Config{Notify: []string{"/bin/true"}, Timeout: 100 * time.Millisecond, Vet: func([]string) (program.User, error) {
		calls.Add(1)
		<-share
		return program.User{}, nil
	}}
	r := NewRunner(cfg, zap.NewNop())
	err := r.Notify(t.Context(), Event{State: "MASTER"})
	if _, late := errors.AsType[timeoutError](err); !late {
		t.Errorf("got %v, want a timeout", err)
	}
	if err := r.Notify(t.Context(), Event{State: "MASTER"}); err == nil || calls.Load() > 1 {
		t.Errorf("the next call: %v, after %d permission checks", err, calls.Load())
	}
	cfg.Timeout, cfg.Vet = time.Minute, nil
	r.Set(cfg)
	if err := r.Notify(t.Context(), Event{State: "STOP"}); err != nil {
		t.Errorf("a call for another state: %v", err)
	}
}

func TestRunnableFailsOnADeadShare(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	file := testkit.Script(t, "#!/bin/sh\n")
	r := NewRunner(Config{Notify: []string{file}}, zap.NewNop())
	release := testkit.Stall(t, file)
	if err := r.Runnable(); err == nil || !strings.Contains(err.Error(), "does not respond") {
		t.Errorf("got %v", err)
	}
	release()
	if err := r.Runnable(); err != nil {
		t.Errorf("after the share is back: %v", err)
	}
}

func TestServiceDoesNotBlockOnItsOutputAfterVipdHasDied(t *testing.T) {
	dir := t.TempDir()
	script := testkit.Script(t,
		"#!/bin/sh\ncd "+dir+"\n(until [ -e dead ]; do sleep 0.02; done; head -c 3000000 /dev/zero && touch written; "+
			"exec sleep 1000) &\necho $! >service\n")
	testkit.Crash(t, "HOOKS_TEST_SCRIPT="+script, "the output has a second reader", func() bool { return hasDrain(t, dir+"/service") })
	t.Cleanup(func() { _ = syscall.Kill(testkit.PID(t, dir+"/service"), syscall.SIGKILL) })
	if err := os.WriteFile(dir+"/dead", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the service has written more than a pipe holds", func() bool { return testkit.Exists(dir + "/written") })
}

// hasDrain reports whether a shell is ready to read the output of the process whose ID is in pidFile.
func hasDrain(t *testing.T, pidFile string) bool {
	t.Helper()
	pid, _ := os.ReadFile(pidFile)
	output, err := os.Readlink("/proc/" + strings.TrimSpace(string(pid)) + "/fd/1")
	processes, _ := os.ReadDir("/proc")
	for _, p := range processes {
		name, _ := os.ReadFile("/proc/" + p.Name() + "/comm")
		if input, _ := os.Readlink("/proc/" + p.Name() + "/fd/3"); err == nil && input == output && string(name) == "sh\n" {
			return true
		}
	}
	return false
}
