package main

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAnOKDuringALongOutageFailsTheRun(t *testing.T) {
	for _, c := range []struct {
		outage   time.Duration
		ok, good bool
	}{{4 * time.Second, true, true}, {7 * time.Second, false, true}, {7 * time.Second, true, false}} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			now := func() time.Duration { return time.Since(began) }
			watcher := &client{
				now:    now,
				served: func(context.Context) bool { return now() < time.Second || now() > time.Second+c.outage },
				check:  func(context.Context) []audit { return []audit{{Host: "vm1", OK: c.ok}} },
			}
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			watcher.run(ctx)
			rec := record{Audits: watcher.audits}
			var summary strings.Builder
			rec.write(&summary)
			if rec.good() != c.good || strings.Contains(summary.String(), "FALSE OK: vm1") == c.good {
				t.Errorf("%+v: good is %v:\n%s", c, rec.good(), &summary)
			}
		})
	}
}
