package daemon

import (
	"context"
	"testing"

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
