package lab

import (
	"context"
	"sync"
	"time"
)

// Timed is the result of a command, and how long it has kept its user waiting.
type Timed struct {
	Result
	Took    time.Duration
	Silence time.Duration // until the first output on either stream, or the end
}

// TimeVipd is [Host.Vipd] with a stopwatch.
func (h *Host) TimeVipd(ctx context.Context, args ...string) (t Timed, err error) {
	began := time.Now()
	endSilence := sync.OnceFunc(func() { t.Silence = time.Since(began) })
	t.Result, err = h.execWatched(ctx, outputSignal(endSilence), h.vipdArgs(args...))
	endSilence()
	t.Took = time.Since(began)
	return t, err
}

// outputSignal is a writer that only reports that something was written.
type outputSignal func()

func (signal outputSignal) Write(p []byte) (int, error) {
	signal()
	return len(p), nil
}
