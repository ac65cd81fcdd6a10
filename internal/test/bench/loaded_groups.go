package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"time"

	"github.com/vipd/vipd/internal/test/lab"
)

const (
	loadedGroups = "vipd, 32 groups, a busy loop on each core"

	// How long the groups are watched after the crash, and again after the host has returned.
	settleWatch = 4 * time.Second
	settleLimit = 3 // the target, in units of detect

	settledAfter = "settled after" // from the crash to the end of the last outage of any group
	relapses     = "relapses"      // further outages of groups that had a new holder
)

func loadedGroupsCell() cell {
	s := groupedVipd(loadedGroups, 32)
	s.busyLoops = runtime.NumCPU()
	return cell{s, fault{crashed, crash().cause, crashAndReturn, nothing}, cellRuns, 1}
}

// crashAndReturn causes a crash under load, lets the host return, and reports when the groups had settled.
func crashAndReturn(ctx context.Context, a *arena, holder *lab.Host, cause action) (_ observation, err error) {
	endLoad, err := a.Starve(a.system.busyLoops)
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
	t := newTable("system", "n", "every group has its last holder after, ms (median / max)", "further outages in all runs")
	settled := r.of(loadedGroups, crashed, settledAfter)
	t.row(loadedGroups, count(settled), medianAndMax(settled), whole(r.of(loadedGroups, crashed, relapses).sum()))
	return t.String()
}

func loadedGroupsTargets(r *results) []target {
	of := func(metric string) samples { return r.of(loadedGroups, crashed, metric) }
	return []target{
		atMost("slowest settling, ms: "+loadedGroups, of(settledAfter), cellRuns, samples.max, settleLimit*ms(detect), 0),
		atMost("further outages: "+loadedGroups, of(relapses), cellRuns, samples.sum, 0, 0),
	}
}
