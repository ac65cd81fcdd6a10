package main

import (
	"context"
	"errors"
	"flag"
	"io"
	"os"
	"slices"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/versus"
)

func main() {
	t := &table{Noun: "cell", Form: "CLUSTER/CONDITION/HOSTS/EVENT", Parallel: 8}
	lab.Main(lab.ProgramOf("slowness", t))
}

const (
	// stagger keeps the first cells from starting all their daemons at once.
	stagger = 2 * time.Second
	// parallelMoves is low because the load of other sites would count as outage in a move of a few milliseconds.
	parallelMoves = 3
)

// table is one run of the command.
type table struct {
	versus.Table
	out string
}

// Flags implements [lab.Command].
func (t *table) Flags(f *flag.FlagSet) {
	t.Table.Flags(f)
	f.StringVar(&t.out, "out", "dist/slowness", "directory for the summary, and for the logs of lost cells")
}

// Check implements [lab.Command].
func (t *table) Check() error {
	if t.Detect < 0 {
		return errors.New("-detect must not be negative")
	}
	var names []string
	for _, c := range cells(t.Detect) {
		names = append(names, c.name())
	}
	return t.Choose(names)
}

// Do implements [lab.Command].
func (t *table) Do(ctx context.Context, vipd string, stdout, _ io.Writer) (code int, err error) {
	if t.Lists {
		t.List(stdout)
		return 0, nil
	}
	if err := os.MkdirAll(t.out, 0o755); err != nil {
		return 1, err
	}
	systems, err := newSystems(vipd)
	if err != nil {
		return 1, err
	}
	r := &report{Out: stdout, dir: t.out}
	chosen := slices.DeleteFunc(cells(t.Detect), func(c cell) bool { return !t.Has(c.name()) })
	var faults, moves []versus.Job
	for _, s := range seriesOf(chosen) {
		job := func() error { return r.add(s.run(ctx, systems)) }
		if s[0].isPlanned() {
			moves = append(moves, job)
		} else {
			faults = append(faults, job)
		}
	}
	faultsErr := versus.Run(ctx, faults, t.Parallel, stagger)
	movesErr := versus.Run(ctx, moves, min(t.Parallel, parallelMoves), stagger)
	return 0, errors.Join(faultsErr, movesErr, r.finish(), ctx.Err())
}
