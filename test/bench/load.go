package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime"
	"sync"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/versus"
)

const (
	loadTime   = 20 * time.Second // of each level
	loadProbes = 5 * time.Millisecond

	falseFailovers = "false failovers"
	unanswered     = "unanswered" // milliseconds in total
	loadedFor      = "seconds"
)

// loadLevels are the numbers of busy loops for each core.
func loadLevels() []int { return []int{2, 10} }

func loadName(level int) string { return fmt.Sprintf("%d busy loops per core", level) }

// shortSystems detect a failure within 50 or 100 ms. VRRP counts in centiseconds, so keepalived has
// no setting for 50 ms, and runs with the two nearest.
func shortSystems() []system {
	return []system{
		shortKeepalived(10 * time.Millisecond), shortVipd(50 * time.Millisecond), shortKeepalived(20 * time.Millisecond),
		shortVipd(100 * time.Millisecond), shortKeepalived(30 * time.Millisecond),
	}
}

func loadedSystems() []system { return append(shortSystems(), plainVipd(), tunedKeepalived()) }

// measureLoad exposes all systems to the same CPU load at the same time. Nothing fails.
func measureLoad(ctx context.Context, b *bench, r *record) (err error) {
	var arenas []*arena
	for _, s := range loadedSystems() {
		s.probes = loadProbes
		a, failure := openArena(ctx, s, b.vipd)
		if failure == nil {
			defer func() { err = errors.Join(err, a.Close()) }()
			failure = a.startProbers()
		}
		if failure != nil {
			r.fail(failure)
			continue
		}
		arenas = append(arenas, a)
	}
	for _, level := range loadLevels() {
		if err := underLoad(ctx, arenas, level, b.scaled(loadTime), r); err != nil {
			return err
		}
	}
	return nil
}

func underLoad(ctx context.Context, arenas []*arena, level int, length time.Duration, r *record) error {
	if len(arenas) == 0 {
		return ctx.Err()
	}
	calm, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var settling sync.WaitGroup
	for _, a := range arenas {
		settling.Go(func() { _, _ = a.Prober.Settled(calm, 2*detect, nil) }) // one that never settles is measured too
	}
	settling.Wait()
	began := time.Now()
	stop, err := arenas[0].Starve(level * runtime.NumCPU())
	if err != nil {
		return err
	}
	lab.Pause(ctx, length-time.Since(began))
	ended := time.Now()
	err = stop()
	lab.Pause(ctx, aftermath)
	for _, a := range arenas {
		p := a.Prober
		seen := disturbances(p.Timeline(p.At(began)).Between(0, p.At(ended)))
		seen[loadedFor] = ended.Sub(began).Seconds()
		r.observed(seen, a.system.name, loadName(level))
	}
	return errors.Join(err, ctx.Err())
}

// disturbances counts a false failover whenever a host begins to answer, unless it was among the
// last that did.
func disturbances(t lab.Timeline) observation {
	seen := observation{falseFailovers: 0, unanswered: ms(t.Unanswered()), anyOverlap: ms(t.Overlap())}
	var last lab.Answers
	for _, s := range t.Spans() {
		if s.Answered == 0 {
			continue
		}
		if last != 0 && s.Answered&^last != 0 {
			seen[falseFailovers]++
		}
		last = s.Answered
	}
	return seen
}

func detectionTables(r *results) string {
	crashes := versus.NewMarkdown("holder crashes", "detection time, ms", "n", "median", "max", "split brains")
	for _, s := range shortSystems() {
		outages := r.of(s.name, crashed, outage)
		crashes.Row(s.name, whole(ms(s.detection())), count(outages), whole(outages.median()), whole(outages.max()),
			whole(float64(r.of(s.name, crashed, overlap).positive())))
	}
	heads := []string{"under load (false failovers / ms without an answer / ms with two)"}
	for _, level := range loadLevels() {
		heads = append(heads, loadName(level))
	}
	load := versus.NewMarkdown(append(heads, "seconds of each")...)
	for _, s := range loadedSystems() {
		title := s.name
		if s.name == plain { // the other rows name their detection time, too
			title = shortVipd(s.detection()).name
		}
		cells := []string{title}
		seconds := math.Inf(1)
		for _, level := range loadLevels() {
			of := func(metric string) float64 { return r.of(s.name, loadName(level), metric).sum() }
			cells = append(cells, whole(of(falseFailovers))+" / "+whole(of(unanswered))+" / "+whole(of(anyOverlap)))
			seconds = min(seconds, of(loadedFor))
		}
		load.Row(append(cells, whole(seconds))...)
	}
	return crashes.String() + "\n" + load.String()
}
