package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// maxFailures is the number of failed runs after which a lane gives up.
const maxFailures = 3

// cell is a fault that a system meets repeatedly, in several labs side by side.
type cell struct {
	system     system
	fault      fault
	runs, labs int
}

// lane is one lab of a cell.
type lane struct {
	cell
	bench  *bench
	record *record
	disk   *diskWatch
	left   int // runs
	index  int // among the section's lanes

	arena    *arena    // nil before the first run and after a failed one
	holder   *lab.Host // nil unless the lab is ready for a fault
	faulted  time.Time // when the run began whose fault is not repaired yet; zero if there is none
	failures int
}

// inRounds measures cells in rounds. First each lab has its fault, at a random time of its own, and
// then all are repaired. So no lab starts processes or hosts while another one is being measured.
func inRounds(cells ...cell) func(context.Context, *bench, *record) error {
	return func(ctx context.Context, b *bench, r *record) error {
		disk, err := watchDisk(ctx)
		if err != nil {
			return err
		}
		var lanes []*lane
		for _, c := range cells {
			runs := b.runs(c.runs)
			for i := range min(c.labs, runs) {
				lanes = append(lanes, &lane{cell: c, bench: b, record: r, disk: disk, index: len(lanes), left: (runs + c.labs - 1 - i) / c.labs})
			}
		}
		sideBySide(ctx, lanes, (*lane).prepare)
		b.note("%d labs are ready", len(lanes))
		for ctx.Err() == nil && slices.ContainsFunc(lanes, func(l *lane) bool { return l.left > 0 }) {
			sideBySide(ctx, lanes, (*lane).run)
			sideBySide(ctx, lanes, (*lane).prepare)
		}
		b.note("the rounds are over")
		sideBySide(ctx, lanes, func(l *lane, _ context.Context) error { return l.close() })
		return errors.Join(disk.stop(), ctx.Err())
	}
}

// sideBySide runs a step in all lanes. A lane whose step fails gets a new lab for its next run.
func sideBySide(ctx context.Context, lanes []*lane, step func(*lane, context.Context) error) {
	var running sync.WaitGroup
	for _, l := range lanes {
		running.Go(func() {
			err := step(l, ctx)
			if err == nil || ctx.Err() != nil {
				return
			}
			l.saveLogs("failed")
			l.record.fail(fmt.Errorf("%s, %s: %w", l.system.name, l.fault.name, errors.Join(err, l.close())))
			if l.failures++; l.failures == maxFailures {
				l.left = 0
			}
		})
	}
	running.Wait()
}

// prepare opens or repairs the lab, and waits for its normal state.
func (l *lane) prepare(ctx context.Context) (err error) {
	switch {
	case l.left == 0 && !l.system.isVipd():
		return nil // only vipd's repairs are judged
	case l.arena == nil && l.left > 0:
		if l.arena, err = openArena(ctx, l.system, l.bench.vipd); err == nil {
			err = l.arena.startProbers()
		}
	case !l.faulted.IsZero():
		err = l.fault.repair(ctx, l.arena, l.holder)
	case l.arena == nil, l.holder != nil:
		return nil
	}
	if err == nil {
		l.holder, err = l.arena.settle(ctx)
	}
	if !l.faulted.IsZero() {
		var both time.Duration
		for _, p := range l.arena.probers {
			both += p.Timeline(p.At(l.faulted)).Overlap()
		}
		l.record.add(key(l.system.name, l.fault.name, anyOverlap), ms(both))
		l.faulted = time.Time{}
	}
	return err
}

// run measures one fault.
func (l *lane) run(ctx context.Context) error {
	if l.holder == nil || l.left == 0 {
		return nil
	}
	lab.Pause(ctx, time.Duration(l.index)*l.system.stagger)
	if !l.arena.answers(l.holder) {
		l.holder = nil // a VIP has moved since the lab settled, and a fault of a standby would count as no outage
		return nil
	}
	l.faulted = time.Now()
	seen, err := l.fault.observe(ctx, l.arena, l.holder, l.fault.cause)
	ended := time.Now()
	if err != nil {
		return err
	}
	l.left--
	l.record.observed(seen, l.system.name, l.fault.name)
	slow := seen[outage] > slowest*ms(l.system.detection()) && l.fault.name != serviceDied && l.system.takesOverAtOnce()
	if l.system.busyLoops > 0 {
		slow = seen[relapses] > 0
	} else if l.system.isVipd() && slow && l.fault.name == crashed {
		l.record.noteSlow(l.explain(seen[outage], ended))
	}
	if l.system.isVipd() && (slow || seen[overlap] > 0 || seen[retries] > 0) {
		l.saveLogs(fmt.Sprintf("%.0fms", seen[outage]))
	}
	return nil
}

func (l *lane) saveLogs(why string) {
	if l.arena == nil {
		return
	}
	path := filepath.Join(l.bench.out, time.Now().Format("150405.000-")+why+".log")
	err := os.WriteFile(path, []byte(l.arena.logs()), 0o644)
	l.record.mu.Lock() // the lanes share the writer
	defer l.record.mu.Unlock()
	if err != nil {
		path = err.Error()
	}
	fmt.Fprintf(l.bench.progress, "%s, %s: %s\n", l.system.name, l.fault.name, path)
}

func (l *lane) close() error {
	a := l.arena
	l.arena, l.holder, l.faulted = nil, nil, time.Time{}
	if a == nil {
		return nil
	}
	return a.Close()
}
