package health

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/program"
)

const (
	watchInterval = 10 * time.Millisecond
	// watchTimeout is shorter than TCP's initial SYN retransmission timeout of
	// one second (RFC 6298 §2).
	watchTimeout = 900 * time.Millisecond
)

// Watched is the availability of a service as measured by [Watch].
type Watched struct {
	Asked, Lost int           // probes sent, and probes that failed
	Outage      time.Duration // longest period of failures; 0 if there were none
	Last        error         // error of the last failed probe; nil if there was none
}

// Watch starts an independent run of p every 10 ms until ctx is done, then
// waits up to 0.9 s for the outstanding runs.
func Watch(ctx context.Context, p Probe) Watched {
	var (
		asking  sync.WaitGroup
		began   = time.Now()
		answers []*probeResult
		ticks   = time.NewTicker(watchInterval)
	)
	defer ticks.Stop()
	for ctx.Err() == nil {
		a := &probeResult{at: time.Since(began)}
		answers = append(answers, a)
		asking.Go(func() { a.err = once(context.WithoutCancel(ctx), p) })
		select {
		case <-ticks.C:
		case <-ctx.Done():
		}
	}
	asking.Wait()
	return summary(answers)
}

var errNoAnswer = errors.New("no answer in time")

func once(ctx context.Context, p Probe) error {
	ctx, cancel := context.WithTimeoutCause(ctx, watchTimeout, errNoAnswer)
	defer cancel()
	return new(program.Runner).Run(ctx, "", func(ctx context.Context) error { return p.run(ctx, io.Discard) })
}

// probeResult is the result of one probe.
type probeResult struct {
	at  time.Duration // when the probe started
	err error         // nil on success
}

// summary aggregates probe results, given in start order. An outage lasts from
// the first failed probe to the next successful one.
func summary(answers []*probeResult) Watched {
	w := Watched{Asked: len(answers)}
	var since time.Duration
	for i, a := range answers {
		first := i == 0 || answers[i-1].err == nil
		if a.err != nil {
			w.Lost++
			w.Last = a.err
			if first {
				since = a.at
			}
		}
		if a.err != nil || !first {
			w.Outage = max(w.Outage, a.at-since)
		}
	}
	return w
}
