package readiness

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/wait"
)

// runProbe runs the probe with that index until ctx ends.
func (m *Monitor) runProbe(ctx context.Context, i int) {
	p := m.cfg.Probes[i]
	set := func(problems []hostreport.Problem) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.problems[i] = problems
	}
	suspect := false
	for {
		done := make(chan []hostreport.Problem, 1)
		go func() { done <- p.Run(ctx) }() // abandoned if it hangs on a disk
		var found []hostreport.Problem
		overdue := time.After(hostreport.Interval)
		waiting := true
		for waiting {
			select {
			case found = <-done:
				waiting = false
			case <-overdue:
				set(p.Overdue)
			case <-ctx.Done():
				return
			}
		}
		if suspect || len(found) == 0 {
			set(found)
		}
		pause := max(p.Every, hostreport.Interval)
		suspect = len(found) > 0
		if suspect {
			pause /= 5
		}
		if !wait.Sleep(ctx, wait.Coalesced(pause)) {
			return
		}
	}
}
