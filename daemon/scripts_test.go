package daemon

import (
	"context"
	"errors"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/hooks"
)

// STOP names the last state as the previous one, and a script may stop the service only after MASTER.
func TestNotifyForgetsAStateThatNoScriptWasTold(t *testing.T) {
	x := &scripts{runner: hooks.NewRunner(hooks.Config{}, zap.NewNop())}
	if err := x.notify(t.Context(), hooks.Event{State: "MASTER"}); err != nil {
		t.Fatal(err)
	}
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := x.notify(cancelled, hooks.Event{State: "BACKUP"}); err == nil || x.last != "MASTER" || !x.mayRun() {
		t.Errorf("error %v, last state %s, may run: %t", err, x.last, x.mayRun())
	}
}

// Otherwise a standby whose hook fails would ask to be fenced.
func TestServiceMayRunFromAMasterHookUntilAnotherSucceeds(t *testing.T) {
	var failure error
	x := &scripts{runner: hooks.NewRunner(hooks.Config{Notify: []string{"notify"}, Timeout: time.Minute}, zap.NewNop())}
	x.runner.RunInstead(func(context.Context, hooks.Event) error { return failure })
	for i, step := range []struct {
		state         string
		fails, mayRun bool
	}{{"BACKUP", true, false}, {"MASTER", true, true}, {"FAULT", true, true}, {"BACKUP", false, false}, {"MASTER", false, true}} {
		if failure = nil; step.fails {
			failure = errors.New("exit status 1")
		}
		if err := x.notify(t.Context(), hooks.Event{State: step.state}); (err != nil) != step.fails || x.mayRun() != step.mayRun {
			t.Errorf("step %d, %+v: error %v, may run: %t", i+1, step, err, x.mayRun())
		}
	}
}
