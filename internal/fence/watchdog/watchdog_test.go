package watchdog_test

import (
	"errors"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/fence/watchdog/watchdogtest"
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

// faultyHost fails the calls that it names. A name with a number fails only that call, counted from 1.
type faultyHost struct {
	*watchdogtest.Process
	fails string
	calls []string
}

func (h *faultyHost) call(name string, f func() error) error {
	h.calls = append(h.calls, name)
	numbered := name + strconv.Itoa(strings.Count(strings.Join(h.calls, " "), name))
	if fails := strings.Fields(h.fails); slices.Contains(fails, name) || slices.Contains(fails, numbered) {
		return errStuck
	}
	return f()
}

func (h *faultyHost) Check(d string) error {
	return h.call("check", func() error { return h.Process.Check(d) })
}

func (h *faultyHost) Save(n watchdog.Note) error {
	return h.call("save", func() error { return h.Process.Save(n) })
}

func (h *faultyHost) Open(device string) (watchdog.File, error) {
	if err := h.call("open", func() error { _, err := h.Process.Open(device); return err }); err != nil {
		return nil, err
	}
	return h, nil
}

func (h *faultyHost) SetTimeout(d time.Duration) (actual time.Duration, err error) {
	err = h.call("timeout", func() error { actual, err = h.Process.SetTimeout(d); return err })
	return actual, err
}

func (h *faultyHost) Remove() error { return h.call("remove", h.Process.Remove) }
func (h *faultyHost) Feed() error   { return h.call("feed", h.Process.Feed) }
func (h *faultyHost) Disarm() error { return h.call("disarm", h.Process.Disarm) }
func (h *faultyHost) Close() error  { return h.call("close", h.Process.Close) }

func TestTimerMakesItsCallsInOrderAndStopsAtAFailure(t *testing.T) {
	settings := watchdog.Settings{Device: "/dev/watchdog", Timeout: timeout}
	var none watchdog.Note
	unsure, armed := watchdog.Note{Settings: settings}, watchdog.Note{Settings: settings, Actual: timeout}
	kept := watchdog.Note{Settings: settings, Actual: timeout, Runs: []byte("[]")}
	feed := func(leased bool, stall time.Duration) func(*watchdog.Timer) error {
		return func(timer *watchdog.Timer) error {
			fed, err := timer.Feed(func() bool { time.Sleep(stall); return leased })
			if fed != leased {
				t.Errorf("Feed says %t with the lease %t", fed, leased)
			}
			return err
		}
	}
	steps := map[string]func(*watchdog.Timer) error{
		"arm":      func(timer *watchdog.Timer) error { return timer.Arm(settings) },
		"keep":     func(timer *watchdog.Timer) error { return timer.Keep(kept.Runs) },
		"close":    func(timer *watchdog.Timer) error { timer.Close(); return nil },
		"disarm":   (*watchdog.Timer).Disarm,
		"feed":     feed(true, 0),
		"late":     feed(true, time.Second),
		"unleased": feed(false, 0),
	}
	for _, c := range []struct {
		found               watchdog.Note // of an earlier process
		steps, fails, calls string
		want                watchdog.Note
	}{
		{none, "arm", "", "check save open timeout save", armed},
		{none, "arm", "check", "check", none},
		{none, "arm", "save", "check save", none},
		{none, "arm", "open", "check save open remove", none},
		{none, "arm", "timeout", "check save open timeout", unsure},
		{none, "arm", "save2", "check save open timeout save", unsure},
		{armed, "keep keep", "", "save", kept},
		{armed, "keep", "save", "save", armed},
		{armed, "unleased", "", "", armed},
		{armed, "feed feed", "", "open feed feed", armed},
		{armed, "late feed", "", "open feed close open feed", armed},
		{armed, "feed", "open", "open", armed},
		{armed, "feed", "feed", "open feed", armed},
		{armed, "feed close close", "", "open feed close", armed},
		{kept, "disarm disarm close", "", "open disarm remove", none},
		{kept, "disarm", "open", "open save", unsure},
		{kept, "disarm", "disarm", "open disarm feed save", unsure},
		{kept, "disarm", "disarm feed", "open disarm feed close save", unsure},
		{kept, "disarm", "remove", "open disarm remove save", unsure},
	} {
		synctest.Test(t, func(t *testing.T) {
			kernel := new(watchdogtest.Kernel)
			defer kernel.PowerOff()
			host := &faultyHost{Process: kernel.Start(), fails: c.fails}
			err := host.Process.Save(c.found)
			timer := watchdog.New(host)
			for step := range strings.FieldsSeq(c.steps) {
				err = errors.Join(err, steps[step](timer))
			}
			if calls := strings.Join(host.calls, " "); calls != c.calls || (err != nil) != (c.fails != "") {
				t.Errorf("%s, failing %q: got %q and %v, want %q", c.steps, c.fails, calls, err, c.calls)
			}
			for process, n := range notes(kernel, timer) {
				if !reflect.DeepEqual(n, c.want) {
					t.Errorf("%s, failing %q: %s process has the note %+v, want %+v", c.steps, c.fails, process, n, c.want)
				}
			}
		})
	}
}
