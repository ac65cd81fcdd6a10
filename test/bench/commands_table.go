package main

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/vipd/vipd/test/versus"
)

// The targets of the section commands, in milliseconds.
const (
	readLimit    = 100
	reloadLimit  = 200
	silenceLimit = 500
)

// slowestRows is how many calls have a row of their own in a table of the page.
const slowestRows = 7

// column is a set of situations in one cluster.
type column struct {
	title, cluster string
	situations     []string
}

func commandColumns() []column {
	down := []string{standbyDown, holderDown}
	return []column{
		{oneGroup, oneGroup, []string{shortHistory}},
		{longHistory, oneGroup, []string{longHistory}},
		{"a host down", oneGroup, down},
		{"`detect: " + longDetect.String() + "`", oneGroup, []string{slowUp, slowDown}},
		{twoHosts, twoHosts, []string{shortHistory, standbyDown}},
		{thirtyGroups, thirtyGroups, []string{shortHistory}},
		{longHistory, thirtyGroups, []string{longHistory}},
		{"a host down", thirtyGroups, down},
	}
}

// medians returns a metric's median for each call, situation and role that has samples.
func medians(r *results, metric string, calls []call, columns ...column) (all samples) {
	for _, c := range calls {
		for _, col := range columns {
			for _, situation := range col.situations {
				for _, role := range []string{"holder", "standby"} {
					if s := r.of(c.name(), col.cluster, situation, role, metric); len(s) > 0 {
						all = append(all, s.median())
					}
				}
			}
		}
	}
	return all
}

// commandTables shows the calls that only read and the others, of each kind the slowest in rows of their own.
func commandTables(r *results, rows int) string {
	return callTable(r, "reads", reads(), rows) + "\n" + callTable(r, "other commands", changes(), rows)
}

func callTable(r *results, title string, calls []call, rows int) string {
	columns := commandColumns()
	heads := []string{title + ", ms"}
	for _, col := range columns {
		heads = append(heads, col.title)
	}
	t := versus.NewMarkdown(append(heads, "longest silence")...)
	row := func(name string, calls ...call) {
		cells := []string{name}
		for _, col := range columns {
			cells = append(cells, whole(medians(r, took, calls, col).max()))
		}
		t.Row(append(cells, whole(medians(r, silence, calls, columns...).max()))...)
	}
	slowestOf := func(c call) float64 { return medians(r, took, []call{c}, columns...).max() }
	slices.SortStableFunc(calls, func(a, b call) int { return cmp.Compare(slowestOf(b), slowestOf(a)) })
	for i, c := range calls {
		if i < rows || c.line == reloadOfAll().line {
			row("`"+c.name()+"`", c)
		}
	}
	others := slices.DeleteFunc(calls[min(rows, len(calls)):], func(c call) bool { return c.line == reloadOfAll().line })
	if len(others) > 0 {
		row(fmt.Sprintf("the slowest of the %d others", len(others)), others...)
	}
	return t.String()
}

func commandTargets(r *results) (all []target) {
	for _, cluster := range []string{oneGroup, twoHosts, thirtyGroups} {
		columns := slices.DeleteFunc(commandColumns(), func(c column) bool { return c.cluster != cluster })
		reloads := medians(r, took, []call{reloadOfAll()}, columns...)
		all = append(all,
			atMost("slowest read, ms: "+cluster, medians(r, took, reads(), columns...), len(reads()), samples.max, readLimit, 0),
			atMost("reload --all without a change, ms: "+cluster, reloads, len(columns), samples.max, reloadLimit, 0))
	}
	silences := medians(r, silence, slices.Concat(reads(), changes()), commandColumns()...)
	return append(all, atMost("longest silence of a command, ms", silences, len(changes()), samples.max, silenceLimit, 0))
}
