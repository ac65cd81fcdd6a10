package hooks

import (
	"context"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

func TestIgnoredFailuresAreOnlyLogged(t *testing.T) {
	t.Parallel()
	core, logged := observer.New(zap.WarnLevel)
	fails := []string{"/bin/false"}
	r := NewRunner(Config{
		States: map[string][]string{"MASTER": fails, "BACKUP": {"/bin/sleep", "60"}}, Prepare: fails,
		IgnoreFailure: true, Timeout: 200 * time.Millisecond,
	}, zap.New(core))
	for _, state := range []string{"MASTER", "BACKUP"} {
		if err := r.Notify(t.Context(), Event{State: state}); err != nil || len(logged.TakeAll()) != 1 {
			t.Errorf("%s: got %v, want only a warning", state, err)
		}
	}
	if r.Prepare(t.Context(), Event{}) == nil {
		t.Error("the failure of prepare is ignored")
	}
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	if r.Notify(cancelled, Event{State: "MASTER"}) == nil {
		t.Error("a cancelled hook counts as done")
	}
}
