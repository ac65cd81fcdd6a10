package fence

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// This file schedules the tests of the fence devices. A test asks a device for the power state of its host, and changes
// nothing. It finds a device that is unreachable or belongs to another machine before a failover depends on it.

const (
	// StatusInterval is the time between two tests of a device that works. A BMC is slow, and has few sessions.
	StatusInterval = 10 * time.Minute
	// MaxRetry is the longest time between two tests after a failure, or while the target is off.
	MaxRetry = 2 * time.Minute
	// firstRetry is the time until a failure is confirmed. It doubles, since wrong passwords can lock an account.
	firstRetry = 5 * time.Second
	// minInterval spares the devices that work while a fencing fails again and again.
	minInterval = 30 * time.Second
)

// ErrOff is the result of a test whose target is off, as far as anybody knows.
var ErrOff = errors.New("the target is off")

// Watcher tests devices in the background, for as long as somebody asks for the results. Its methods are safe for
// concurrent use.
type Watcher struct {
	// wake tells [Watcher.Run] that a test is waiting.
	wake wait.Signal

	mu sync.Mutex
	// devices has the state of each device, by the key that the caller has chosen.
	devices map[string]*watched
}

// watched is the state of one device.
type watched struct {
	// test is the test that waits to be started; nil if none does.
	test func(context.Context) error
	// asked is when somebody last wanted the result. After [StatusInterval] without that, the device is forgotten.
	asked time.Time
	// due is the earliest time of the next test.
	due time.Time
	// busy says that a test is running.
	busy     bool
	again    bool // the running test began before a recheck
	failures int  // in a row
	// retry is the present pause between tests, which doubles; 0 after a test has passed.
	retry time.Duration
	// tested says that there is a result, and failure is its error or "". A single failure is no result yet.
	tested  bool
	failure string
	// found changes only when the device calls its host on, or calls the running host off.
	found Identification
}

// Identification says whether a device belongs to its host.
type Identification int

// A device stays Wrong while it calls its host off, also once that host is silent.
const (
	Untested Identification = iota
	Right                   // it has called the host on
	Wrong                   // it has called the running host off, see [Contradiction]
)

// Found returns what the tests of the device with that key have shown. It does not block.
func (w *Watcher) Found(key string) Identification {
	w.mu.Lock()
	defer w.mu.Unlock()
	if d := w.devices[key]; d != nil {
		return d.found
	}
	return Untested
}

// NewWatcher returns a Watcher, which tests once it runs.
func NewWatcher() *Watcher {
	return &Watcher{wake: wait.NewSignal(), devices: make(map[string]*watched)}
}

// Result returns why the device with that key has failed twice in a row, or "". If a test is due, test is called in the
// background. Result does not block.
func (w *Watcher) Result(key string, test func(context.Context) error) (failure string, tested bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	d := w.devices[key]
	if d == nil {
		d = new(watched)
		w.devices[key] = d
	}
	d.asked = time.Now()
	if !d.busy && !d.asked.Before(d.due) {
		d.test = test
		w.wake.Send()
	}
	return d.failure, d.tested
}

// Recheck makes a test of each device due.
func (w *Watcher) Recheck() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, d := range w.devices {
		d.due = time.Time{}
		d.again = d.busy
		d.retry = 0
	}
}

// Doubt makes a test due for each device that has passed its last one. The others are tested soon anyway.
func (w *Watcher) Doubt() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, d := range w.devices {
		if passed := d.due.Add(-StatusInterval); d.retry == 0 && d.tested {
			d.due = passed.Add(minInterval)
			d.retry = firstRetry
		}
	}
}

// Run starts the tests that are due, until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		select {
		case <-w.wake:
		case <-ctx.Done():
			return
		}
		w.mu.Lock()
		maps.DeleteFunc(w.devices, func(_ string, d *watched) bool { return time.Since(d.asked) > StatusInterval })
		for _, d := range w.devices {
			if test := d.test; test != nil {
				d.test = nil
				d.busy = true
				running.Go(func() { w.record(d, test(ctx)) })
			}
		}
		w.mu.Unlock()
	}
}

// record applies the result of a test, and schedules the next.
func (w *Watcher) record(d *watched, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	d.retry = min(max(2*d.retry, firstRetry), MaxRetry)
	wait := d.retry
	if errors.Is(err, errContradiction) {
		d.found = Wrong
	}
	switch {
	// Once the host is silent, "off" looks plausible. That answer must not clear a device that has said the same of the
	// running host.
	case errors.Is(err, ErrOff) && d.found == Wrong:
	case err == nil:
		wait = StatusInterval
		d.retry = 0
		d.found = Right
		fallthrough
	case errors.Is(err, ErrOff):
		d.failures = 0
		d.failure = ""
		d.tested = true
	default:
		d.failures++
		if d.failures == 1 {
			wait = firstRetry
			d.retry = firstRetry
		} else {
			d.failure = err.Error()
			d.tested = true
		}
	}
	if d.again {
		wait = 0
	}
	d.busy = false
	d.again = false
	d.due = time.Now().Add(wait)
}
