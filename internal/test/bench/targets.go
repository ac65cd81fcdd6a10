package main

import (
	"fmt"
	"math"
	"slices"
)

// slowest is the target for the slowest failover, in units of detect.
const slowest = 1.3

// target is a limit that a figure should keep.
type target struct {
	what     string
	value    float64
	limit    float64
	atLeast  bool
	decimals int
	n, runs  int // the number of samples, and how many the target needs

	estimated bool // the verdict rests on the confidence interval
	low, high float64
}

func (t target) misses(v float64) bool { return t.atLeast && v < t.limit || !t.atLeast && v > t.limit }

func (t target) verdict() string {
	switch {
	case t.estimated && math.IsNaN(t.low):
		return "too few runs"
	case t.estimated && t.misses(t.low) != t.misses(t.high):
		return "cannot tell"
	case t.n > 0 && t.misses(t.value):
		return "**missed** by " + number(math.Abs(t.value-t.limit), t.decimals)
	case t.n < t.runs || math.IsNaN(t.value):
		return "too few runs"
	}
	return "met"
}

func (t target) result() string {
	if t.estimated {
		return withInterval(t.value, t.low, t.high)
	}
	return number(t.value, t.decimals)
}

func withInterval(v, low, high float64) string {
	if math.IsNaN(low) {
		return number(v, 3)
	}
	return fmt.Sprintf("%.3f (%.3f to %.3f)", v, low, high)
}

func atMost(what string, s samples, runs int, statistic func(samples) float64, limit float64, decimals int) target {
	return target{what: what, value: statistic(s), limit: limit, decimals: decimals, n: len(s), runs: runs}
}

func atLeast(what string, s samples, runs int, statistic func(samples) float64, limit float64, decimals int) target {
	t := atMost(what, s, runs, statistic, limit, decimals)
	t.atLeast = true
	return t
}

func targets(r *results) []target {
	failover := func(name string, runs int) target {
		return atMost("slowest failover, ms: "+name, r.of(name, crashed, outage), runs, samples.max, slowest*ms(detect), 0)
	}
	idle := func(name string) target {
		relative := func(s samples) float64 { return s.mean() / r.of(name+ofBaseline, idleCPU).mean() }
		return atMost("idle CPU, relative to the baseline: "+name, r.of(name, idleCPU), idleSamples, relative, 0.8, 2)
	}
	unnoticed := func(s samples) float64 { return 100 * float64(len(s)-s.positive()) / float64(len(s)) }
	return slices.Concat([]target{
		failover(plain, headlineRuns), failover(relayed, variantRuns), failover(witnessed, variantRuns), failover(tenGroups, cellRuns),
		atMost("median failover, ms, within 2 % of "+keepTuned, r.of(plain, crashed, outage), headlineRuns, samples.median,
			1.02*r.of(keepTuned, crashed, outage).median(), 0),
		atMost("switchover with relay: slowest client, ms", r.of(relayed, underClients, away), variantRuns, samples.max, 150, 0),
		atMost("switchover with relay: median outage, ms", r.of(relayed, underClients, outage), variantRuns, samples.median, 10, 0),
		atLeast("restarts without a lost probe, %", r.of(plain, restarted, outage), restartRuns, unnoticed, 95, 0),
		atMost("connections broken by restarts", r.of(plain, restarted, broken), restartRuns, samples.sum, 0, 0),
	}, loadedGroupsTargets(r), pairTargets(r), throughputTargets(r), []target{
		atLeast("busy host: clients reset", r.of(fullHost, clientsReset), resetRuns, samples.min, vipClients, 0),
		idle(plain), idle(twentyGroups),
		atMost("two vipd hosts answer, ms", r.vipdOverlaps(), headlineRuns, samples.sum, 0, 0),
	})
}

func throughputTargets(r *results) []target {
	relative := func(name, base string, limit float64) target {
		ratios := r.of(name, offloaded).over(r.of(base, offloaded))
		t := atLeast("relative throughput: "+name, ratios, cellRuns, samples.median, limit, 3)
		t.estimated = true
		t.low, t.high = ratios.interval()
		return t
	}
	return []target{
		relative(oneAddress+toVIP, bare, 0.97), relative(oneAddress+toHost, bare, 0.97),
		relative(manyAddresses+toVIP, bare, 0.97), relative(manyAddresses+toHost, bare, 0.97),
		relative(manyGroups+toVIP, bare, 0.9), relative(manyGroups+toHost, bare, 0.9),
		relative(viaRelay, bareVXLAN, 0.9),
	}
}
