package watchdog_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/test/watchdogtest"
	"github.com/vipd/vipd/internal/watchdog"
)

const timeout = 10 * time.Second

var errStuck = errors.New("stuck")

func withArmedTimer(t *testing.T, test func(*testing.T, *watchdogtest.Kernel, *watchdog.Timer)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		kernel := new(watchdogtest.Kernel)
		timer := watchdog.New(kernel.Start())
		if err := timer.Arm(watchdog.Settings{Device: "/dev/watchdog", Timeout: timeout}); err != nil {
			t.Fatal(err)
		}
		if err := timer.Keep([]byte(`["disk"]`)); err != nil {
			t.Fatal(err)
		}
		test(t, kernel, timer)
	})
}

// notes returns what this process and a next one know.
func notes(kernel *watchdogtest.Kernel, timer *watchdog.Timer) map[string]watchdog.Note {
	return map[string]watchdog.Note{"this": timer.Note(), "the next": watchdog.New(kernel.Start()).Note()}
}

// A note that stayed would let the next start go ahead under a stopped watchdog.
func TestTimerHasNoNoteAfterADisarm(t *testing.T) {
	withArmedTimer(t, func(t *testing.T, kernel *watchdogtest.Kernel, timer *watchdog.Timer) {
		err := timer.Disarm()
		if running, _ := kernel.State(); err != nil || running != 0 {
			t.Fatalf("it runs with %s: %v", running, err)
		}
		for process, n := range notes(kernel, timer) {
			if n.Settings != (watchdog.Settings{}) || n.Actual != 0 || n.Runs != nil {
				t.Errorf("%s process has the note %+v", process, n)
			}
		}
	})
}

func TestTimerFeedsAndPromisesNothingWhileADisarmFails(t *testing.T) {
	withArmedTimer(t, func(t *testing.T, kernel *watchdogtest.Kernel, timer *watchdog.Timer) {
		kernel.SetStopFault(errStuck)
		for range 30 {
			if err := timer.Disarm(); !errors.Is(err, errStuck) {
				t.Fatalf("got %v", err)
			}
			time.Sleep(time.Second)
		}
		for process, n := range notes(kernel, timer) {
			if n.Device == "" || n.Actual != 0 || n.Runs != nil {
				t.Errorf("%s process has the note %+v", process, n)
			}
		}
		kernel.SetStopFault(nil)
		err := timer.Disarm()
		if running, resets := kernel.State(); err != nil || running != 0 || resets != 0 {
			t.Errorf("it runs with %s after %d resets: %v", running, resets, err)
		}
	})
}
