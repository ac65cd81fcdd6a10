package main

import (
	"context"
	"errors"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"time"
)

// How many values each property is tried with.
const (
	brief    = 100
	thorough = 3000
)

// The time limits for one run of a test. A run that exceeds the first may only have been slow, so a timeout counts as a
// detection only if the run exceeds the second too.
const (
	firstLimit   = 10 * time.Second
	confirmLimit = 2 * time.Minute
)

// verdict is what the tests make of a mutant.
type verdict int

const (
	untried verdict = iota // it is accepted
	survives
	fails
	hangs
)

// result is the verdict on a mutant.
type result struct {
	mutant
	number  int
	verdict verdict
	test    string // the last that has run
	cpu     time.Duration
}

// runner runs a test. Its error is errTimeout if the test exceeds the limit.
type runner func(t *test, limit time.Duration) error

var errTimeout = errors.New("timeout")

// judge returns the results for the mutants whose names match. It runs tests for those that are not accepted.
func (t target) judge(ctx context.Context, only *regexp.Regexp, accepted map[string]string) ([]*result, error) {
	mutants, files, err := t.mutate()
	var results []*result
	for i, m := range mutants {
		if only.MatchString(m.name) {
			results = append(results, &result{mutant: m, number: i + 1})
		}
	}
	if len(results) == 0 {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := t.build(ctx, dir, files); err != nil {
		return nil, err
	}
	s, err := newSuite(t, dir)
	if err != nil {
		return nil, err
	}
	s.memory, _ = os.MkdirTemp("/dev/shm", "mutate") // without it, the tests use the disk
	defer os.RemoveAll(s.memory)
	if err := inParallel(s.tests, func(t *test) error { return s.survey(ctx, t) }); err != nil {
		return nil, err
	}
	_ = inParallel(results, func(r *result) error {
		if accepted[r.name] == "" {
			s.decide(ctx, r)
		}
		return nil
	})
	return results, context.Cause(ctx)
}

// inParallel calls f for each item, on all CPUs.
func inParallel[T *test | *result](items []T, f func(T) error) error {
	next, failures := make(chan int), make([]error, len(items))
	var workers sync.WaitGroup
	for range runtime.NumCPU() {
		workers.Go(func() {
			for i := range next {
				failures[i] = f(items[i])
			}
		})
	}
	for i := range items {
		next <- i
	}
	close(next)
	workers.Wait()
	return errors.Join(failures...)
}

// decide runs the tests that reach a mutant. If none notices it, all run again with more values for their properties.
func (s *suite) decide(ctx context.Context, r *result) {
	with := func(checks int) runner {
		return func(t *test, limit time.Duration) error {
			cpu, err := s.run(ctx, t, "MUTANT="+strconv.Itoa(r.number), checks, limit)
			s.note(t, r.mutant, err != nil)
			r.test, r.cpu = t.name, r.cpu+cpu
			return err
		}
	}
	r.verdict = try(with(brief), slices.DeleteFunc(s.order(r), func(t *test) bool { return !t.reaches[r.number] }))
	if r.verdict == survives && !s.plain {
		r.verdict = try(with(thorough), s.order(r))
	}
}

// try runs tests until one fails. Tests that time out are repeated last, with the longer limit: often another test fails sooner.
func try(run runner, tests []*test) verdict {
	for _, limit := range []time.Duration{firstLimit, confirmLimit} {
		var late []*test
		for _, t := range tests {
			switch err := run(t, limit); {
			case errors.Is(err, errTimeout) && limit == firstLimit:
				late = append(late, t)
			case errors.Is(err, errTimeout), errors.Is(err, errSpins):
				return hangs
			case err != nil:
				return fails
			}
		}
		tests = late
	}
	return survives
}
