package main

import (
	"errors"
	"testing"
	"time"
)

func TestATimeoutCountsOnlyIfItIsConfirmed(t *testing.T) {
	type outcome struct {
		takes time.Duration
		err   error
	}
	failure := errors.New("exit status 1")
	for name, c := range map[string]struct {
		a, b    outcome
		want    verdict
		longest time.Duration // of the limits that are used
	}{
		"all pass":                  {outcome{}, outcome{}, survives, firstLimit},
		"one fails":                 {outcome{}, outcome{err: failure}, fails, firstLimit},
		"one is slow and passes":    {outcome{takes: 2 * firstLimit}, outcome{}, survives, confirmLimit},
		"one is slow and fails":     {outcome{2 * firstLimit, failure}, outcome{}, fails, confirmLimit},
		"one hangs":                 {outcome{takes: time.Hour}, outcome{}, hangs, confirmLimit},
		"one spins":                 {outcome{err: errSpins}, outcome{}, hangs, firstLimit},
		"one hangs, the next fails": {outcome{takes: time.Hour}, outcome{err: failure}, fails, firstLimit},
	} {
		var longest time.Duration
		run := func(t *test, limit time.Duration) error {
			longest = max(longest, limit)
			o := map[string]outcome{"a": c.a, "b": c.b}[t.name]
			if o.takes > limit {
				return errTimeout
			}
			return o.err
		}
		if got := try(run, []*test{{name: "a"}, {name: "b"}}); got != c.want || longest != c.longest {
			t.Errorf("%s: verdict %d with limits up to %v, want %d and %v", name, got, longest, c.want, c.longest)
		}
	}
}
