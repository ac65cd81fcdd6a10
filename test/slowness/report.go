package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

// report prints and keeps the results. It is safe for concurrent use.
type report struct {
	stdout io.Writer
	dir    string

	mu      sync.Mutex
	results map[string]result // by the name of the cell
	err     error
}

func (v verdict) passes() bool { return v != lost && v != broken }

// add prints the line of a cell. For one that has not passed it also prints why, and saves the logs.
func (r *report) add(c cell, got result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results[c.name()] = got
	v, why := c.judge(got)
	fmt.Fprintf(r.stdout, "%-6s %-42s vipd: %v; keepalived: %v\n", v, c.name(), got.vipd, got.keepalived)
	if got.vipd.said != "" {
		fmt.Fprintf(r.stdout, "       %s\n", got.vipd.said)
	}
	if v.passes() {
		return
	}
	path := filepath.Join(r.dir, strings.ReplaceAll(c.name(), "/", "_")+".log")
	logs := got.logs
	if got.err != nil {
		logs += fmt.Sprintf("--- error\n%v\n", got.err)
	}
	r.err = errors.Join(r.err, os.WriteFile(path, []byte(logs), 0o644))
	fmt.Fprintf(r.stdout, "       %s\n       answered: %s\n       logs: %s\n", why, got.vipd.timeline, path)
}

// finish saves the summary and prints the totals. It returns an error unless all cells that ran have passed.
func (r *report) finish(chosen []cell) error {
	counts := map[verdict]int{}
	for _, c := range chosen {
		if got, ran := r.results[c.name()]; ran {
			v, _ := c.judge(got)
			counts[v]++
		}
	}
	path := filepath.Join(r.dir, "summary.md")
	summary := r.summary(chosen, conditions(), events()) + "\n" + r.summary(chosen, flushConditions(), plannedMoves())
	err := errors.Join(r.err, os.WriteFile(path, []byte(summary), 0o644))
	failed := counts[lost] + counts[broken]
	fmt.Fprintf(r.stdout, "%d equal, %d slower, %d waiting for a disk, %d lost, %d broken; see %s\n",
		counts[equal], counts[slower], counts[waits], counts[lost], counts[broken], path)
	fmt.Fprintf(r.stdout, "%d passed, %d failed\n", len(r.results)-failed, failed)
	if failed > 0 {
		err = errors.Join(err, fmt.Errorf("%d of %d cells have failed", failed, len(r.results)))
	}
	return err
}

// summary returns a table for docs/benchmarks.md: for each condition and event, the longest outage of each system in
// any cluster and on any hosts.
func (r *report) summary(chosen []cell, rows []condition, columns []event) string {
	var b strings.Builder
	b.WriteString("| longest outage, ms (vipd / keepalived) |")
	for _, e := range columns {
		fmt.Fprintf(&b, " %s |", e)
	}
	b.WriteString("\n" + strings.Repeat("|---", 1+len(columns)) + "|\n")
	for _, condition := range rows {
		fmt.Fprintf(&b, "| %s |", condition.name)
		for _, e := range columns {
			fmt.Fprintf(&b, " %s |", r.worst(chosen, condition.name, e))
		}
		b.WriteString("\n")
	}
	return b.String()
}

func (r *report) worst(chosen []cell, condition string, e event) string {
	var ours, theirs int64
	var measured, waited bool
	for _, c := range chosen {
		got, ran := r.results[c.name()]
		if !ran || got.err != nil || c.condition.name != condition || c.event != e {
			continue
		}
		measured = true
		v, _ := c.judge(got)
		waited = waited || v == waits
		ours = max(ours, got.vipd.outage.Milliseconds())
		theirs = max(theirs, got.keepalived.outage.Milliseconds())
	}
	switch {
	case !measured:
		return "–"
	case waited:
		return fmt.Sprintf("the whole stall / %d", theirs)
	default:
		return fmt.Sprintf("%d / %d", ours, theirs)
	}
}
