package supervisor

import (
	"context"
	"errors"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// STOP names the last state as the previous one, and a reload during a shutdown needs the result of its hook.
func TestNotifyForgetsAStateThatNoScriptWasTold(t *testing.T) {
	failure := errors.New("exit status 1")
	runner := hooks.NewRunner(hooks.Config{Notify: []string{"notify"}, Timeout: time.Minute}, zap.NewNop())
	runner.RunInstead(func(context.Context, hooks.Event) error { return failure })
	x := &Hooks{g: &Supervisor{Scripts: runner, InTrial: func() bool { return false }}}
	if err := x.notify(t.Context(), hooks.Event{State: "MASTER"}); !errors.Is(err, failure) {
		t.Fatal(err)
	}
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := x.notify(cancelled, hooks.Event{State: "BACKUP"}); err == nil || x.last != "MASTER" || !errors.Is(x.lastErr, failure) {
		t.Errorf("error %v, last state %s with %v", err, x.last, x.lastErr)
	}
}

func TestNotifySaysThatNoHookHasRun(t *testing.T) {
	x := &Hooks{g: &Supervisor{Scripts: hooks.NewRunner(hooks.Config{}, zap.NewNop()), InTrial: func() bool { return false }}}
	if err := x.notify(t.Context(), hooks.Event{State: "BACKUP"}); !errors.Is(err, dirty.ErrNoHook) || x.lastErr != nil {
		t.Errorf("got %v, and %v is on record", err, x.lastErr)
	}
}

// During a trial, keepalived starts and stops the service.
func TestNotifyRunsNoHookDuringATrial(t *testing.T) {
	runner := hooks.NewRunner(hooks.Config{Notify: []string{"notify"}, Timeout: time.Minute}, zap.NewNop())
	runner.RunInstead(func(_ context.Context, e hooks.Event) error {
		t.Errorf("the hook runs for %s", e.State)
		return nil
	})
	x := &Hooks{g: &Supervisor{Scripts: runner, InTrial: func() bool { return true }}}
	if err := x.notify(t.Context(), hooks.Event{State: "BACKUP"}); err != nil || x.last != "" {
		t.Errorf("error %v, last state %q", err, x.last)
	}
}
