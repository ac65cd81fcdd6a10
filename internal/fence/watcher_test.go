package fence

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestWatcherSchedulesTestsByTheirResults(t *testing.T) {
	type events map[int]func(*Watcher)
	recheck, doubt := (*Watcher).Recheck, (*Watcher).Doubt
	for name, test := range map[string]struct {
		results string // of the tests: p passes, - fails, o is off, P and O take 9.5 s; the last one repeats
		events  events // by second
		began   string // the seconds in which tests begin, within 100
		seen    string
	}{
		"failing from the start":      {"-", nil, "0 5 15 35 75", "untested, no login"},
		"off is no failure":           {"o", nil, "0 5 15 35 75", "untested, fine"},
		"off ends a failure":          {"--op", nil, "0 5 15 35", "untested, no login, fine"},
		"failures that are apart":     {"-o-o-p", nil, "0 5 15 20 30 35", "untested, fine"},
		"a recheck while off":         {"o", events{40: recheck}, "0 5 15 35 40 45 55 75", "untested, fine"},
		"a recheck during a test":     {"P", events{3: recheck}, "0 10", "untested, fine"},
		"a doubt":                     {"p", events{10: doubt}, "0 30", "untested, fine"},
		"two doubts":                  {"p", events{10: doubt, 11: doubt}, "0 30", "untested, fine"},
		"a doubt while it fails":      {"-", events{20: doubt}, "0 5 15 35 75", "untested, no login"},
		"a doubt during a first test": {"Oo", events{3: doubt}, "0 15 25 45 85", "untested, fine"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, start, results := NewWatcher(), time.Now(), test.results
			go w.Run(t.Context())
			var mu sync.Mutex
			var began, seen []string
			device := func(context.Context) error {
				mu.Lock()
				result := results[min(len(began), len(results)-1)]
				began = append(began, fmt.Sprint(time.Since(start).Seconds()))
				mu.Unlock()
				if result == 'P' || result == 'O' {
					time.Sleep(9500 * time.Millisecond)
				}
				return map[byte]error{'-': errors.New("no login"), 'o': ErrOff, 'O': ErrOff}[result]
			}
			for second := range 100 {
				if event := test.events[second]; event != nil {
					event(w)
				}
				failure, tested := w.Result("vm1", device)
				if failure == "" || !tested {
					failure += map[bool]string{true: "fine", false: "untested"}[tested]
				}
				seen = append(seen, failure)
				time.Sleep(time.Second)
			}
			mu.Lock()
			defer mu.Unlock()
			if seen = slices.Compact(seen); strings.Join(began, " ") != test.began || strings.Join(seen, ", ") != test.seen {
				t.Errorf("%s: tests at %v, results %q", name, began, seen)
			}
		})
	}
}

func TestWatcherForgetsOnlyADeviceThatNobodyAsksAbout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewWatcher()
		go w.Run(t.Context())
		var tests atomic.Int32
		tested := func(key string) bool {
			_, tested := w.Result(key, func(context.Context) error { tests.Add(1); return nil })
			synctest.Wait()
			return tested
		}
		tested("removed")
		time.Sleep(time.Minute)
		tested("kept")
		time.Sleep(StatusInterval - time.Second)
		tested("new")
		if kept, removed := tested("kept"), tested("removed"); !kept || removed || tests.Load() != 4 {
			t.Errorf("the results are known: %t and %t, after %d tests", kept, removed, tests.Load())
		}
	})
}

func TestWatcherEndsAfterItsTests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, start := NewWatcher(), time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		w.Result("vm1", func(ctx context.Context) error { <-ctx.Done(); time.Sleep(time.Second); return ctx.Err() })
		if w.Run(ctx); time.Since(start) != 2*time.Second {
			t.Errorf("it ended after %v", time.Since(start))
		}
	})
}

// A host that hangs no longer contradicts the device, and that is when it is to be fenced.
func TestWatcherRemembersAWrongDeviceUntilItReportsOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewWatcher()
		go w.Run(t.Context())
		for i, step := range []struct {
			result error
			want   Identification
			fails  bool
		}{{ErrOff, Untested, false}, {Contradiction("vm1"), Wrong, true}, {ErrOff, Wrong, true}, {nil, Right, false}, {ErrOff, Right, false}} {
			var failure string
			for range 3 {
				w.Recheck()
				failure, _ = w.Result("vm1", func(context.Context) error { return step.result })
				time.Sleep(time.Second)
			}
			if got := w.Found("vm1"); got != step.want || (failure != "") != step.fails {
				t.Errorf("step %d: found %d, failure %q", i, got, failure)
			}
		}
		if w.Found("vm2") != Untested {
			t.Error("an unknown device counts as tested")
		}
	})
}
