package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/vipd/vipd/test/versus"
)

func rowName(p program, c condition) string { return p.name + "/" + c.name }

func rowNames() (names []string) {
	for _, p := range programs() {
		for _, c := range p.conditions {
			names = append(names, rowName(p, c))
		}
	}
	return names
}

// table runs rows.
type table struct {
	root          string // the file system of the hosts
	vipd, control manager
	report        versus.Report
	stderr        io.Writer // for the journals of the sites that have gone wrong

	starving sync.Mutex // held by the one row that may take a core for itself
}

// jobs returns one for each program that has a chosen row.
func (t *table) jobs(ctx context.Context, isChosen func(row string) bool) (jobs []versus.Job) {
	for _, p := range programs() {
		unwanted := func(c condition) bool { return !isChosen(rowName(p, c)) }
		p.conditions = slices.DeleteFunc(slices.Clone(p.conditions), unwanted)
		if len(p.conditions) > 0 {
			jobs = append(jobs, func() error { return t.runProgram(ctx, p) })
		}
	}
	return jobs
}

// runProgram runs the rows of a program one after the other, on the same two sites.
func (t *table) runProgram(ctx context.Context, p program) (err error) {
	ours := &site{root: t.root, program: p, manager: t.vipd}
	control := &site{root: t.root, program: p, manager: t.control}
	for _, c := range p.conditions {
		if ctx.Err() != nil {
			break
		}
		r := t.runRow(ctx, c, ours, control)
		if ctx.Err() != nil {
			break
		}
		t.report.Add(r.result())
		fmt.Fprint(t.stderr, r.journals)
		// A site that has gone wrong would decide the next row too.
		if r.vipd.isDisturbed() {
			err = errors.Join(err, ours.close())
		}
		if r.control.isDisturbed() {
			err = errors.Join(err, control.close())
		}
	}
	return errors.Join(err, ours.close(), control.close())
}

func (t *table) runRow(ctx context.Context, c condition, ours, control *site) row {
	r := row{name: rowName(ours.program, c), condition: c}
	var ourErr, controlErr error
	versus.Both(
		func() { ourErr = ours.prepare(ctx) },
		func() { controlErr = control.prepare(ctx) })
	if c.starves {
		t.starving.Lock()
		defer t.starving.Unlock()
	}
	observe := func(s *site, unprepared error) observation {
		if unprepared != nil {
			return observation{err: unprepared}
		}
		return s.observe(ctx, c)
	}
	versus.Both(
		func() { r.vipd = observe(ours, ourErr) },
		func() { r.control = observe(control, controlErr) })
	if r.vipd.isDisturbed() {
		r.journals += ours.journals(ctx)
	}
	if r.control.isDisturbed() {
		r.journals += control.journals(ctx)
	}
	return r
}
