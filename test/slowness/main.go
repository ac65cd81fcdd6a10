package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"sync"
	"time"

	"github.com/vipd/vipd/test/lab"
)

func main() { lab.Main(lab.ProgramOf("slowness", &table{})) }

// table is one run of the command.
type table struct {
	pattern  string
	detect   time.Duration
	parallel int
	list     bool
	out      string

	chosen []cell
}

// Flags implements [lab.Command].
func (t *table) Flags(f *flag.FlagSet) {
	f.StringVar(&t.pattern, "cells", "", "run only the cells whose names, CLUSTER/CONDITION/HOSTS/EVENT, match this `regexp`")
	f.DurationVar(&t.detect, "detect", 0, "the detection time of both systems; 0 is vipd's default, or what a condition is known to need")
	f.IntVar(&t.parallel, "parallel", 8, "how many cells run at the same time")
	f.BoolVar(&t.list, "list", false, "print the names of the cells instead of running them")
	f.StringVar(&t.out, "out", "dist/slowness", "directory for the summary, and for the logs of lost cells")
}

// Check implements [lab.Command].
func (t *table) Check() error {
	names, err := regexp.Compile(t.pattern)
	if err != nil {
		return fmt.Errorf("-cells: %w", err)
	}
	for _, c := range cells(t.detect) {
		if names.MatchString(c.name()) {
			t.chosen = append(t.chosen, c)
		}
	}
	switch {
	case len(t.chosen) == 0:
		return fmt.Errorf("no cell matches %q; -list prints their names", t.pattern)
	case t.parallel < 1:
		return errors.New("-parallel must be at least 1")
	case t.detect < 0:
		return errors.New("-detect must not be negative")
	}
	return nil
}

// Do implements [lab.Command].
func (t *table) Do(ctx context.Context, vipd string, stdout, _ io.Writer) (code int, err error) {
	if t.list {
		for _, c := range t.chosen {
			fmt.Fprintln(stdout, c.name())
		}
		return 0, nil
	}
	if err := os.MkdirAll(t.out, 0o755); err != nil {
		return 1, err
	}
	systems, err := newSystems(vipd)
	if err != nil {
		return 1, err
	}
	r := &report{stdout: stdout, dir: t.out, results: map[string]result{}}
	var single, shared []func()
	for _, c := range t.chosen {
		if c.isPlanned() {
			continue
		}
		single = append(single, func() {
			if result := c.run(ctx, systems); ctx.Err() == nil {
				r.add(c, result)
			}
		})
	}
	for _, moves := range seriesOf(t.chosen) {
		shared = append(shared, func() {
			for i, result := range moves.run(ctx, systems) {
				if ctx.Err() == nil {
					r.add(moves[i], result)
				}
			}
		})
	}
	runAll(ctx, single, t.parallel)
	runAll(ctx, shared, min(t.parallel, parallelSeries))
	return 0, errors.Join(r.finish(t.chosen), ctx.Err())
}

const (
	// stagger keeps the first cells from starting all their daemons at once.
	stagger = 2 * time.Second
	// parallelSeries is low because the load of other sites would count as outage in a move of a few milliseconds.
	parallelSeries = 3
)

// runAll runs so many jobs at a time, and begins none after ctx has ended.
func runAll(ctx context.Context, jobs []func(), parallel int) {
	todo := make(chan func())
	var workers sync.WaitGroup
	for i := range min(parallel, len(jobs)) {
		workers.Go(func() {
			lab.Pause(ctx, time.Duration(i)*stagger)
			for job := range todo {
				job()
			}
		})
	}
	for _, job := range jobs {
		if ctx.Err() == nil {
			todo <- job
		}
	}
	close(todo)
	workers.Wait()
}
