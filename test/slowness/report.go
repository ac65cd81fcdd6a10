package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/vipd/vipd/test/versus"
)

// report also saves the logs of the cells that fail, and a summary. It is safe for concurrent use.
type report struct {
	versus.Report
	dir string

	mu      sync.Mutex
	results []result
}

// add judges and prints the results of a series.
func (r *report) add(results []result) (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results = append(r.results, results...)
	for _, got := range results {
		v, why := got.cell.judge(got)
		line := versus.Result{Name: got.cell.name(), Verdict: string(v), Figures: fmt.Sprintf("vipd: %v; keepalived: %v", got.vipd, got.keepalived)}
		if got.vipd.said != "" {
			line.Notes = []string{got.vipd.said}
		}
		if v == lost || v == broken {
			path, saveErr := r.saveLogs(got)
			err = errors.Join(err, saveErr)
			line.Reasons = []string{why}
			line.Notes = append(line.Notes, "answered: "+got.vipd.timeline, "logs: "+path)
		}
		r.Add(line)
	}
	return err
}

func (r *report) saveLogs(got result) (path string, err error) {
	path = filepath.Join(r.dir, strings.ReplaceAll(got.cell.name(), "/", "_")+".log")
	logs := got.logs
	if got.err != nil {
		logs += fmt.Sprintf("--- error\n%v\n", got.err)
	}
	return path, os.WriteFile(path, []byte(logs), 0o644)
}

// finish saves the summary and prints the totals. It returns an error unless all cells that ran have passed.
func (r *report) finish() error {
	path := filepath.Join(r.dir, "summary.md")
	summary := r.summary(conditions(), events()) + "\n" + r.summary(flushConditions(), plannedMoves())
	fmt.Fprintln(r.Out, "summary:", path)
	return errors.Join(os.WriteFile(path, []byte(summary), 0o644), r.Finish())
}

// summary returns a table for docs/benchmarks.md: for each condition and event, the longest outage of each system in
// any cluster and on any hosts.
func (r *report) summary(rows []condition, columns []event) string {
	heads := []string{"longest outage, ms (vipd / keepalived)"}
	for _, e := range columns {
		heads = append(heads, string(e))
	}
	t := versus.NewMarkdown(heads...)
	for _, condition := range rows {
		row := []string{condition.name}
		for _, e := range columns {
			row = append(row, r.worst(condition.name, e))
		}
		t.Row(row...)
	}
	return t.String()
}

func (r *report) worst(condition string, e event) string {
	var ours, theirs int64
	var measured, waited bool
	for _, got := range r.results {
		c := got.cell
		if got.err != nil || c.condition.name != condition || c.event != e {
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
