package health

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/scriptrunner"
)

// This file makes equal checks run once. A script may keep its state in a fixed file, or restart the service, so a second
// copy of it is no harmless repetition.
//
// Every check keeps its own loop, and its own rise, fall and weight. When it is due, it waits for its turn at the
// command. It then takes the last run of an equal check if it has not counted that yet, and otherwise makes one. All
// that have counted a run are due again at the same time, so none gets a result later than it would alone.

// Shared is what the Monitors of one host have in common. The zero value is ready for use.
type Shared struct {
	mu       sync.Mutex
	commands []*command // those that a running check lists
}

// Share makes the checks of m share their runs with those of other Monitors. Call it before Run.
func (m *Monitor) Share(s *Shared) { m.shared = s }

// command is a script with its arguments, or a request to a service. Its runs never overlap.
type command struct {
	probe Probe // see commandOf
	users int   // guarded by Shared.mu
	runs  program.Runner

	turn  chan struct{} // semaphore: guards the rest
	last  []*run        // those that another check may still count, the oldest first
	files variableScan
}

// run is a finished run of a check.
type run struct {
	check        Check      // see runsAs
	negated      bool       // see [Negate]
	env          []string   // of a script
	reads        *variables // the part of env that matters; nil until another check asks
	began, ended time.Time
	next         time.Time // when the next run is due
	output       string
	err          error
}

// resultFor returns the result of the run for a check that counts it.
func (r *run) resultFor(c Check) error {
	if r.negated != isNegated(c.Probe) {
		return opposite(r.err)
	}
	return r.err
}

// commandOf returns what identifies the command of a probe. It returns nil for one that only looks at this host, and so
// disturbs nobody.
func commandOf(p Probe) Probe {
	switch p := p.(type) {
	case Script:
		plain, _ := withoutNegation(p.Command)
		return Script{Command: plain}
	case HTTP, TCP:
		return p
	}
	return nil
}

// runsAs returns the part of c that decides about its runs, without what only judges their results.
func (c Check) runsAs() Check {
	if s, isScript := c.Probe.(Script); isScript {
		place := scriptrunner.Spec{Sandboxed: s.Route.Spec.Sandboxed, Umask: s.Route.Spec.Umask}
		plain, _ := withoutNegation(s.Command)
		c.Probe = Script{Command: plain, User: s.User, Route: scriptrunner.Route{Spec: place}}
	}
	return Check{Probe: c.Probe, Interval: c.Interval, Timeout: c.Timeout}
}

// join returns the command of a probe. Call leave after the last run.
func (s *Shared) join(p Probe) (c *command, leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	probe := commandOf(p)
	c = &command{probe: probe, turn: make(chan struct{}, 1)}
	if i := slices.IndexFunc(s.commands, func(o *command) bool { return reflect.DeepEqual(o.probe, probe) }); i >= 0 && probe != nil {
		c = s.commands[i]
	} else {
		s.commands = append(s.commands, c)
	}
	c.users++
	return c, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		c.users--
		s.commands = slices.DeleteFunc(s.commands, func(o *command) bool { return o.users == 0 })
	}
}

// nextRun returns the next run that r is to count, or nil once ctx is done. That run has begun after a given time.
func (m *Monitor) nextRun(ctx context.Context, c *command, r *runner, after time.Time) *run {
	asked := time.Now()
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return nil
	}
	made := &run{check: r.check.runsAs(), negated: isNegated(r.check.Probe), env: m.environment(r.check)}
	isCurrent := func(o *run) bool { return asked.Before(o.next) || asked.Before(o.ended) }
	for _, o := range slices.Backward(c.last) {
		if o.began.After(after) && isCurrent(o) && c.standsFor(ctx, o, made) {
			return o
		}
	}
	made.began = time.Now()
	made.next = made.began.Add(r.check.nextDelay())
	made.output, made.err = m.suspension.run(ctx, r)
	made.ended = time.Now()
	if ctx.Err() != nil { // a cancelled run says nothing about the service, so the next in turn makes its own
		return nil
	}
	c.last = slices.DeleteFunc(c.last, func(o *run) bool { return !isCurrent(o) })
	c.last = append(c.last, made)
	return made
}

// standsFor reports whether a run that was made has the result that a planned one would have.
func (c *command) standsFor(ctx context.Context, made, planned *run) bool {
	if !reflect.DeepEqual(made.check, planned.check) {
		return false
	}
	script, isScript := c.probe.(Script)
	if !isScript {
		return true
	}
	if made.reads == nil { // so a script that only one check lists is never read
		made.reads = new(c.files.readBy(ctx, script.Command))
	}
	return slices.Equal(made.reads.among(made.env), made.reads.among(planned.env))
}
