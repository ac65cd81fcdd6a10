package hooks

import (
	"context"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/test/testkit"
)

func TestDetachedScriptsStartInOrderAndRunToTheirEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRunner(Config{Notify: []string{"/n"}, IgnoreFailure: true, Detach: true, Timeout: 30 * time.Second}, zap.NewNop())
		takes := map[string]time.Duration{"FAULT": 300 * time.Millisecond, "BACKUP": 100 * time.Second, "MASTER": 40 * time.Second}
		began := time.Now()
		calls := make(chan string, 6)
		r.RunInstead(func(ctx context.Context, e Event) error {
			calls <- e.State + " starts at " + time.Since(began).String()
			select {
			case <-time.After(takes[e.State]):
				calls <- e.State + " ends"
			case <-ctx.Done():
				calls <- e.State + " is killed"
			}
			return nil
		})
		ctx, cancel := context.WithCancel(t.Context())
		for _, state := range []string{"FAULT", "BACKUP", "MASTER"} {
			if err := r.Notify(ctx, Event{State: state}); err != nil {
				t.Fatal(err)
			}
		}
		cancel()
		for _, want := range []string{"BACKUP MASTER", "BACKUP", ""} {
			if got := strings.Join(slices.Sorted(maps.Keys(r.Detached())), " "); got != want {
				t.Errorf("after %v, %q run; want %q", time.Since(began), got, want)
			}
			time.Sleep(time.Minute)
		}
		for _, want := range []string{"FAULT starts at 0s", "FAULT ends", "BACKUP starts at 300ms", "MASTER starts at 1.3s", "MASTER ends", "BACKUP ends"} {
			if got := <-calls; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}

func TestDetachedScriptThatIsSlowToStartIsNotOvertaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRunner(Config{Notify: []string{"/n"}, IgnoreFailure: true, Detach: true, Timeout: 30 * time.Second}, zap.NewNop())
		for delay, want := range map[time.Duration]time.Duration{5 * time.Second: 6 * time.Second, time.Hour: 30 * time.Second} {
			r.call = func(ctx context.Context, s Script, _ Event) error {
				select {
				case <-time.After(delay):
				case <-ctx.Done():
					return context.Cause(ctx)
				}
				s.started()
				time.Sleep(time.Minute)
				return nil
			}
			began := time.Now()
			if err := r.Notify(t.Context(), Event{State: "BACKUP"}); err != nil || time.Since(began) != want {
				t.Errorf("a start that takes %v was awaited for %v: %v", delay, time.Since(began), err)
			}
			time.Sleep(2 * time.Minute)
		}
	})
}

func TestDetachedScriptOutlastsTheTimeoutAndItsFailureIsLogged(t *testing.T) {
	t.Parallel()
	core, logged := observer.New(zap.WarnLevel)
	proceed := t.TempDir() + "/proceed"
	script := []string{"/bin/sh", "-c", `while [ ! -e "$0" ] && [ -d "${0%/*}" ]; do sleep 0.05; done; exit 3`, proceed}
	r := NewRunner(Config{States: map[string][]string{"MASTER": script}, Detach: true, Timeout: time.Second}, zap.New(core))
	if err := r.Notify(t.Context(), Event{State: "MASTER"}); err != nil || len(r.Detached()) != 1 {
		t.Fatalf("%v; running: %v", err, r.Detached())
	}
	if err := os.WriteFile(proceed, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the script has ended", func() bool { return len(r.Detached()) == 0 })
	if all := logged.All(); len(all) != 1 || !strings.Contains(all[0].ContextMap()["error"].(string), "exit status 3") {
		t.Errorf("logged %v", all)
	}
}

func TestKilledPromotionIsRememberedUntilTheNextState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRunner(Config{Notify: []string{"/n"}, IgnoreFailure: true, Timeout: time.Second}, zap.NewNop())
		r.RunInstead(func(ctx context.Context, _ Event) error {
			<-ctx.Done()
			return context.Cause(ctx)
		})
		for _, state := range []string{"MASTER", "BACKUP"} {
			err := r.Notify(t.Context(), Event{State: state})
			if err != nil || strings.Contains(r.Killed(), "killed") != (state == "MASTER") {
				t.Errorf("after %s: %v, %q", state, err, r.Killed())
			}
		}
	})
}
