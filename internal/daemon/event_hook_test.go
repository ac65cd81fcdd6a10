package daemon

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/events"
)

func TestTheEventScriptIsToldOneEventAfterAnotherAndDelaysNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recorder := events.NewRecorder(nil)
		log := zap.New(recorder.Beside(zapcore.NewNopCore()))
		var told []string
		scripts := hooks.NewRunner(hooks.Config{Event: []string{"/event.sh"}, Timeout: time.Minute}, log)
		scripts.RunInstead(func(ctx context.Context, e hooks.Event) error {
			if !strings.Contains(e.JSON, `"kind":"`+e.Kind+`"`) {
				t.Errorf("%s: %s", e.Kind, e.JSON)
			}
			told = append(told, e.Kind)
			select {
			case <-time.After(time.Second):
			case <-ctx.Done():
				told = append(told, "killed")
			}
			return context.Cause(ctx)
		})
		log.Info("lease gained") // before the script is told anything
		stop := startEventHook(t.Context(), recorder, scripts, func() hooks.Event { return hooks.Event{} }, log)
		began := time.Now()
		for _, message := range []string{"vipd is running", "not notable", "lease lost", "lease gained", "lease given up"} {
			log.Info(message)
		}
		if waited := time.Since(began); waited != 0 {
			t.Errorf("who logs waited for %s", waited)
		}
		time.Sleep(time.Second / 2)
		stop()
		if d := cmp.Diff([]string{"started", "lease_lost", "lease_gained", "killed"}, told); d != "" {
			t.Errorf("(-want +got):\n%s", d)
		}
		if waited := time.Since(began); waited != time.Second/2+shutdownFlushTimeout {
			t.Errorf("the end has taken until %s", waited)
		}
	})
}
