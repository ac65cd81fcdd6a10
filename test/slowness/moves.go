package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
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

// observeMoves makes some moves on a healthy site, under the condition of c. It returns those that it has measured.
func (c cell) observeMoves(ctx context.Context, s *site, events []event) (map[event]experience, error) {
	for _, m := range s.machines {
		if _, err := c.condition.begin(ctx, m); err != nil { // it ends with the site
			return nil, err
		}
	}
	seen := map[event]experience{}
	for _, e := range events {
		got, err := c.observeMove(ctx, s, e)
		if err != nil {
			return seen, fmt.Errorf("%s: %w", e, err)
		}
		seen[e] = got
	}
	return seen, s.Prober.Stop()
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
