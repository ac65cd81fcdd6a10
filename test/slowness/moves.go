package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// This file has the cells of the planned moves. They differ from the others in two ways: they are measured to the
// millisecond, and those with the same cluster and disks run one after the other on one site.

// The planned moves. The first three are commands of vipd on the holder.
const (
	transfer   event = "transfer"
	pause      event = "pause"
	restart    event = "restart"
	preemption event = "preemption"
	stop       event = "stop" // of the holder's daemon
)

// plannedMoves returns the moves in the order in which they are made. The last two are not undone.
func plannedMoves() []event { return []event{transfer, pause, restart, preemption, stop} }

const (
	moveProbeInterval = time.Millisecond
	// moveTimeout limits a move, and the preparation for it.
	moveTimeout = time.Minute
)

func moveCells(detect time.Duration) (all []cell) {
	for _, c := range flushConditions() {
		for _, cl := range clusters() {
			for _, e := range plannedMoves() {
				all = append(all, cell{cl, c, onAll, e, cmp.Or(detect, defaultDetect)})
			}
		}
	}
	return all
}

func (c cell) isPlanned() bool { return slices.Contains(plannedMoves(), c.event) }

func (c cell) probeInterval() time.Duration {
	if c.isPlanned() {
		return moveProbeInterval
	}
	return probeInterval
}

// series are the planned moves that share a site.
type series []cell

// seriesOf groups the planned moves among some cells, which are in the order of the table.
func seriesOf(cells []cell) (all []series) {
	for _, c := range cells {
		if !c.isPlanned() {
			continue
		}
		last := len(all) - 1
		if last >= 0 && all[last][0].cluster == c.cluster && all[last][0].condition.name == c.condition.name {
			all[last] = append(all[last], c)
		} else {
			all = append(all, series{c})
		}
	}
	return all
}

// run runs both systems at the same time, and returns the result of each cell.
func (moves series) run(ctx context.Context, s systems) (results []result) {
	var events []event
	for _, c := range moves {
		events = append(events, c.event)
	}
	// When keepalived preempts, the new master takes the VIP before the old one gives it up. That has no outage, but two
	// holders, which vipd never allows. So a preemption is held against keepalived's stop, which has one holder.
	controlEvents := events
	if !slices.Contains(events, stop) {
		controlEvents = slices.Concat(events, []event{stop})
	}
	var control sync.WaitGroup
	var theirs map[event]experience
	var controlErr error
	control.Go(func() { theirs, _, controlErr = moves[0].moveOn(ctx, s.keepalived, s.image, controlEvents) })
	ours, logs, err := moves[0].moveOn(ctx, s.vipd, s.image, events)
	control.Wait()
	if controlErr != nil {
		err = errors.Join(err, fmt.Errorf("keepalived: %w", controlErr))
	}
	for i, e := range events {
		r := result{vipd: ours[e], keepalived: theirs[e], yardstick: theirs[e].outage, logs: logs}
		// An error does not void the moves before it. One that comes after all moves is charged to the last.
		if controlErr != nil || i >= min(len(ours), len(events)-1) {
			r.err = err
		}
		if e == preemption {
			r.yardstick = theirs[stop].outage
		}
		results = append(results, r)
	}
	return results
}

// moveOn makes some moves on a site with the cluster and the condition of c. It returns those that it has measured, and
// the daemons' logs.
func (c cell) moveOn(ctx context.Context, sys system, image lab.DriveImage, events []event) (map[event]experience, string, error) {
	seen := map[event]experience{}
	logs, err := c.onSite(ctx, sys, image, func(s *site) error {
		for _, m := range s.machines {
			if _, err := c.condition.begin(ctx, m); err != nil { // it ends with the site
				return err
			}
		}
		for _, e := range events {
			got, err := c.observeMove(ctx, s, e)
			if err != nil {
				return fmt.Errorf("%s: %w", e, err)
			}
			seen[e] = got
		}
		return s.Prober.Stop()
	})
	return seen, logs, err
}

// observeMove makes one move, and watches until the writes that follow it have ended.
func (c cell) observeMove(ctx context.Context, s *site, e event) (experience, error) {
	const (
		steady     = 100 * time.Millisecond
		lateWrites = 6 // flushes
	)
	preparing, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	if err := s.system.prepare(preparing, s, e); err != nil {
		return experience{}, err
	}
	if err := s.awaitHolder(preparing, steady, nil); err != nil {
		return experience{}, err
	}

	moving, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	old := s.holder
	began := s.Prober.Now()
	lab.Pause(ctx, steady) // an outage is measured from the last answer before it
	said, err := s.system.perform(moving, s, e)
	if err != nil {
		return experience{}, err
	}
	if e != restart && said == "" {
		_ = s.awaitHolder(moving, steady, func(h *lab.Host) bool { return h != old.Host }) // the probes show a move that fails
	}
	lab.Pause(ctx, 2*c.detect+lateWrites*c.condition.step)
	ended := s.Prober.Now()
	lab.Pause(ctx, lastAnswers)

	seen := experienceOf(s.Prober.Timeline(began).Between(began, ended), old.Name, began, ended)
	seen.said = said
	return seen, nil
}
