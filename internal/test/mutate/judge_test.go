package main

import (
	"errors"
	"testing"
	"time"
)

func TestATimeoutCountsOnlyIfItIsConfirmed(t *testing.T) {
	type test struct {
		takes time.Duration
		err   error
	}
	failure := errors.New("exit status 1")
	for name, c := range map[string]struct {
		a, b    test
		want    verdict
		longest time.Duration // of the limits that are used
	}{
		"all pass":                  {test{}, test{}, survives, firstLimit},
		"one fails":                 {test{}, test{err: failure}, fails, firstLimit},
		"one is slow and passes":    {test{takes: 2 * firstLimit}, test{}, survives, confirmLimit},
		"one is slow and fails":     {test{2 * firstLimit, failure}, test{}, fails, confirmLimit},
		"one hangs":                 {test{takes: time.Hour}, test{}, hangs, confirmLimit},
		"one hangs, the next fails": {test{takes: time.Hour}, test{err: failure}, fails, firstLimit},
	} {
		var longest time.Duration
		run := func(pattern string, _ int, limit time.Duration) error {
			longest = max(longest, limit)
			test := map[string]test{"a": c.a, "b": c.b}[pattern]
			if test.takes > limit {
				return errTimeout
			}
			return test.err
		}
		if got := try(run, []string{"a", "b"}); got != c.want || longest != c.longest {
			t.Errorf("%s: verdict %d with limits up to %v, want %d and %v", name, got, longest, c.want, c.longest)
		}
	}
}
