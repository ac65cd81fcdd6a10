package hooks

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/overtime"
	"github.com/vipd/vipd/internal/wait"
)

// slowRunner returns a Runner whose notify script takes a time in one state, and the states of the scripts that have ended.
func slowRunner(c Config, state string, takes time.Duration) (*Runner, func() string) {
	c.Notify = []string{"/n"}
	c.Timeout = 30 * time.Second
	r := NewRunner(c, zap.NewNop())
	var mu sync.Mutex
	var ended []string
	r.RunInstead(func(ctx context.Context, e Event) error {
		if e.State == state && !wait.Sleep(ctx, takes) {
			return context.Cause(ctx)
		}
		mu.Lock()
		defer mu.Unlock()
		ended = append(ended, e.State)
		return nil
	})
	return r, func() string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(ended, " ")
	}
}

func TestLateScriptIsFollowedByThatOfThePresentState(t *testing.T) {
	for _, test := range []struct{ slow, states, want string }{
		{"MASTER", "MASTER", "MASTER"},
		{"MASTER", "MASTER BACKUP", "BACKUP MASTER BACKUP"},
		{"MASTER", "MASTER BACKUP FAULT", "BACKUP FAULT MASTER FAULT"},
		{"MASTER", "MASTER BACKUP MASTER", "BACKUP MASTER MASTER"},
		{"BACKUP", "BACKUP MASTER", "MASTER BACKUP MASTER"},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, ended := slowRunner(Config{Detach: true}, test.slow, 15*time.Second)
			for state := range strings.FieldsSeq(test.states) {
				_ = r.Notify(t.Context(), Event{State: state})
			}
			time.Sleep(time.Hour)
			if ended() != test.want {
				t.Errorf("%+v: got %s", test, ended())
			}
		})
	}
}

func TestEndOfTheDaemonAwaitsALateScriptWithinTheTimeout(t *testing.T) {
	for takes, want := range map[time.Duration]string{15 * time.Second: "STOP MASTER STOP", time.Minute: "STOP MASTER"} {
		synctest.Test(t, func(t *testing.T) {
			r, ended := slowRunner(Config{Detach: true}, "MASTER", takes)
			ctx, cancel := context.WithCancel(t.Context())
			_ = r.Notify(ctx, Event{State: "MASTER"})
			_ = r.Notify(ctx, Event{State: "STOP"})
			cancel()
			began := time.Now()
			r.AwaitLateScripts(t.Context())
			waited := time.Since(began)
			time.Sleep(time.Hour)
			if ended() != want || waited > min(takes, 30*time.Second) {
				t.Errorf("got %s after a wait of %v, want %s", ended(), waited, want)
			}
		})
	}
}

func TestDetachedStartLastsUntilItsScriptEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := slowRunner(Config{Detach: true}, "MASTER", time.Minute)
		began := time.Now()
		_ = r.Notify(t.Context(), Event{State: "MASTER"})
		during := r.DetachedStart().Sub(began)
		time.Sleep(time.Hour)
		if after := r.DetachedStart().Sub(began); during != detachDelay || after != time.Minute {
			t.Errorf("got %v and %v", during, after)
		}
	})
}

func TestOnlyAWantedStartOutlastsTheDefaultTimeout(t *testing.T) {
	for _, test := range []struct {
		overtime     bool
		state        string
		wanted, want time.Duration
	}{
		{true, "MASTER", time.Hour, 10 * time.Minute},
		{true, "MASTER", time.Minute, time.Minute},
		{true, "MASTER", time.Second, 30 * time.Second},
		{true, "BACKUP", time.Hour, 30 * time.Second},
		{false, "MASTER", time.Hour, 30 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, _ := slowRunner(Config{Overtime: test.overtime}, test.state, time.Hour)
			wanted, cancel := context.WithTimeout(t.Context(), test.wanted)
			defer cancel()
			began := time.Now()
			err := r.Notify(overtime.While(t.Context(), wanted), Event{State: test.state})
			if err == nil || time.Since(began) != test.want {
				t.Errorf("%+v: after %v: %v", test, time.Since(began), err)
			}
		})
	}
}
