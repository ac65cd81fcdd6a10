package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/versus"
)

// series are cells that share a site: the planned moves with one cluster and condition, or any other cell alone.
type series []cell

// seriesOf groups some cells, which are in the order of the table.
func seriesOf(cells []cell) (all []series) {
	for _, c := range cells {
		last := len(all) - 1
		if last >= 0 && c.sharesSiteWith(all[last][0]) {
			all[last] = append(all[last], c)
		} else {
			all = append(all, series{c})
		}
	}
	return all
}

func (c cell) sharesSiteWith(other cell) bool {
	return c.isPlanned() && c.cluster == other.cluster && c.condition.name == other.condition.name
}

// result is what came of a cell.
type result struct {
	cell             cell
	vipd, keepalived experience
	err              error  // the cell did not run to its end
	logs             string // of vipd
	// yardstick is the outage of keepalived with which that of a planned move is compared.
	yardstick time.Duration
}

// run runs both systems, and returns the result of each cell. An interrupted series has none.
func (cells series) run(ctx context.Context, s systems) (results []result) {
	first := cells[0]
	var events []event
	for _, c := range cells {
		events = append(events, c.event)
	}
	// When keepalived preempts, the new master takes the VIP before the old one gives it up. That has no outage, but two
	// holders, which vipd never allows. So a preemption is held against keepalived's stop, which has one holder.
	controlEvents := events
	if first.isPlanned() && !slices.Contains(events, stop) {
		controlEvents = slices.Concat(events, []event{stop})
	}
	var ours, theirs trial
	versus.Both(
		func() { ours = first.try(ctx, s.vipd, s.image, events) },
		func() { theirs = first.try(ctx, s.keepalived, s.image, controlEvents) })
	if ctx.Err() != nil {
		return nil
	}
	for i, c := range cells {
		r := result{cell: c, vipd: ours.seen[c.event], keepalived: theirs.seen[c.event], logs: ours.logs}
		r.yardstick = r.keepalived.outage
		if c.event == preemption {
			r.yardstick = theirs.seen[stop].outage
		}
		// An error of vipd does not void the cells before it. One that comes after all cells is charged to the last.
		if theirs.err != nil {
			r.err = errors.Join(ours.err, fmt.Errorf("keepalived: %w", theirs.err))
		} else if i >= min(len(ours.seen), len(cells)-1) {
			r.err = ours.err
		}
		results = append(results, r)
	}
	return results
}

// trial is what one system has shown in a series.
type trial struct {
	seen map[event]experience // those that were measured
	logs string
	err  error
}

// try makes a site with the cluster and the condition of c, takes it through the events, and removes it.
func (c cell) try(ctx context.Context, sys system, image lab.DriveImage, events []event) trial {
	hosts := 3
	if c.cluster == pair {
		hosts = 2
	}
	l, err := lab.New(lab.Config{Hosts: hosts, Gateway: true})
	if err != nil {
		return trial{err: err}
	}
	s := &site{Stage: lab.NewStage(l), system: sys, detect: c.detect}
	seen := map[event]experience{}
	err = s.start(ctx, image, c.probeInterval())
	if err == nil && c.isPlanned() {
		seen, err = c.observeMoves(ctx, s, events)
	} else if err == nil {
		seen[c.event], err = c.observe(ctx, s)
	}
	logs := s.Logs(math.MaxInt)
	return trial{seen: seen, logs: logs, err: errors.Join(err, l.Close())}
}
