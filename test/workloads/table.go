package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
)

func rowName(p program, c condition) string { return p.name + "/" + c.name }

// choose returns the programs that have a row with a matching name, with only those rows.
func choose(all []program, names *regexp.Regexp) (chosen []program) {
	for _, p := range all {
		unwanted := func(c condition) bool { return !names.MatchString(rowName(p, c)) }
		p.conditions = slices.DeleteFunc(slices.Clone(p.conditions), unwanted)
		if len(p.conditions) > 0 {
			chosen = append(chosen, p)
		}
	}
	return chosen
}

func list(programs []program, w io.Writer) {
	for _, p := range programs {
		for _, c := range p.conditions {
			fmt.Fprintln(w, rowName(p, c))
		}
	}
}

// table runs rows.
type table struct {
	root          string // the file system of the hosts
	vipd, control manager
	report        *report

	starving sync.Mutex // held by the one row that may take a core for itself
}

// run runs the rows of several programs at a time. Its error is about the labs, not about a row.
func (t *table) run(ctx context.Context, programs []program, parallel int) error {
	var all errgroup.Group
	all.SetLimit(parallel)
	for _, p := range programs {
		all.Go(func() error { return t.runProgram(ctx, p) })
	}
	return errors.Join(all.Wait(), context.Cause(ctx))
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
		t.report.add(r)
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
	var both sync.WaitGroup
	both.Go(func() { r.vipd.err = ours.prepare(ctx) })
	both.Go(func() { r.control.err = control.prepare(ctx) })
	both.Wait()
	if c.starves {
		t.starving.Lock()
		defer t.starving.Unlock()
	}
	if r.vipd.err == nil {
		both.Go(func() { r.vipd = ours.observe(ctx, c) })
	}
	if r.control.err == nil {
		both.Go(func() { r.control = control.observe(ctx, c) })
	}
	both.Wait()
	if r.vipd.isDisturbed() {
		r.journals += ours.journals(ctx)
	}
	if r.control.isDisturbed() {
		r.journals += control.journals(ctx)
	}
	return r
}
