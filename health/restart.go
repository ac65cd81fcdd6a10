package health

import (
	"context"
	"slices"
	"sync"
)

// suspension keeps checks from running while the process is replaced, which would orphan their scripts.
type suspension struct {
	mu      sync.Mutex
	until   <-chan struct{} // closed when the last suspension ends; nil if there was none
	running map[*activeRun]bool
}

type activeRun struct {
	cancel context.CancelFunc
	ended  chan struct{}
}

// Suspend kills the runs in progress, whose results do not count, and starts none until ctx is done.
func (m *Monitor) Suspend(ctx context.Context) {
	s := &m.suspension
	s.mu.Lock()
	s.until = ctx.Done()
	var ended []chan struct{}
	for r := range s.running {
		r.cancel()
		ended = append(ended, r.ended)
	}
	s.mu.Unlock()
	for _, run := range ended {
		select {
		case <-run:
		case <-ctx.Done():
		}
	}
}

// run calls r.run outside a suspension, and again if one has interrupted it.
func (s *suspension) run(ctx context.Context, r *runner) (output string, err error) {
	for ctx.Err() == nil {
		running, cancel := context.WithCancel(ctx)
		active := &activeRun{cancel, make(chan struct{})}
		if until := s.enter(active); until != nil {
			select {
			case <-until:
			case <-ctx.Done():
			}
			cancel()
			continue
		}
		output, err = r.run(running)
		interrupted := running.Err() != nil
		s.leave(active)
		if !interrupted {
			break
		}
	}
	return output, err
}

// enter registers a run, or returns the channel to wait for.
func (s *suspension) enter(r *activeRun) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-s.until:
		s.until = nil
	default:
	}
	if s.running == nil {
		s.running = make(map[*activeRun]bool)
	}
	if s.until == nil {
		s.running[r] = true
	}
	return s.until
}

func (s *suspension) leave(r *activeRun) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.running, r)
	r.cancel()
	close(r.ended)
}

// Resume makes the checks continue from the results of a previous process, as if [Monitor.Set] had replaced its
// checks. Call it before Run.
func (m *Monitor) Resume(results []Result) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.resumed = append([]Result{}, results...)
	m.verdict = summarize(results)
}

// inherited returns the result of c in the previous process, if it still applies.
func (m *Monitor) inherited(c Check) (Result, bool) {
	i := slices.IndexFunc(m.resumed, func(r Result) bool { return r.Name == c.Name && !r.Holder && (r.Exclusive || !c.Exclusive) })
	if i < 0 || c.Holder {
		return Result{}, false
	}
	return m.resumed[i], true
}
