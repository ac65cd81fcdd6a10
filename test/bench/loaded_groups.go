package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/versus"
)

const (
	loadedGroups   = mostGroups + ", loaded"
	weightedGroups = loadedGroups + ", CPUWeight=1000"
	keepLoaded     = keepMost + ", loaded"

	// How long the groups are watched after the crash, and again after the host has returned.
	settleWatch = 4 * time.Second

	settledAfter = "settled after" // from the crash to the end of the last outage of any group
	relapses     = "relapses"      // further outages of groups that had a new holder
)

func weightedVipd() system {
	s := groupedVipd(weightedGroups, 32)
	s.weighted = true
	return s
}

// loadedKeepalived takes its VIPs back only after the watch, since vipd's groups do not move back either.
func loadedKeepalived() system {
	s := groupedKeepalived(keepLoaded, 32)
	s.preemptDelay = settleWatch + 2*time.Second
	return s
}

// loadedCell crashes a system's holder beside a busy loop on each core.
func loadedCell(s system) cell {
	s.busyLoops = runtime.NumCPU()
	return cell{s, fault{crashed, crash().cause, crashAndReturn, nothing}, cellRuns, 1}
}

// startLoad runs the system's busy loops until end is called.
func (a *arena) startLoad() (end func() error, err error) {
	if a.system.weighted {
		return a.Starve(a.system.busyLoops, a.neighbour.Launcher()...)
	}
	return a.Starve(a.system.busyLoops)
}

// crashAndReturn causes a crash under load, lets the host return, and reports when the groups had settled.
func crashAndReturn(ctx context.Context, a *arena, holder *lab.Host, cause action) (_ observation, err error) {
	endLoad, err := a.startLoad()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, endLoad()) }()
	lab.Pause(ctx, detect+rand.N(a.system.phase))
	began := time.Now()
	if err := cause(ctx, a, holder); err != nil {
		return nil, err
	}
	lab.Pause(ctx, settleWatch)
	err = crash().repair(ctx, a, holder)
	lab.Pause(ctx, settleWatch+detect)
	seen := observation{relapses: 0}
	for _, p := range a.probers {
		t := p.Timeline(p.At(began)).Between(0, p.Now()-detect) // a starved prober may not have read the newest answers
		seen[outage], seen[overlap] = max(seen[outage], ms(t.Longest())), max(seen[overlap], ms(t.Overlap()))
		if gaps := t.Outages(t.Interval); len(gaps) > 0 {
			seen[settledAfter] = max(seen[settledAfter], ms(gaps[len(gaps)-1].To-p.At(began)))
			seen[relapses] += float64(len(gaps) - 1)
		}
	}
	return seen, errors.Join(err, ctx.Err())
}

func loadedGroupsTable(r *results) string {
	t := versus.NewMarkdown("system", "n", "last outage ends after, ms (median / max)", "crashes with a further outage", "further outages", "split brains")
	for _, name := range []string{loadedGroups, weightedGroups, keepLoaded} {
		settled := r.of(name, crashed, settledAfter)
		further := r.of(name, crashed, relapses)
		t.Row(name, count(settled), medianAndMax(settled), whole(further.countPositive()), whole(further.sum()),
			whole(r.of(name, crashed, overlap).countPositive()))
	}
	return t.String()
}

func groupsTargets(r *results) []target {
	return []target{
		atMost("median failover, ms: "+mostGroups, r.of(mostGroups, crashed, outage), cellRuns, samples.median, 1.8*ms(detect), 0),
		atMost("crashes with a further outage: "+loadedGroups, r.of(loadedGroups, crashed, relapses), cellRuns, samples.countPositive, 2, 0),
	}
}
