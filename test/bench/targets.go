package main

import (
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
}

func (t target) misses(v float64) bool { return t.atLeast && v < t.limit || !t.atLeast && v > t.limit }

func (t target) verdict() string {
	switch {
	case t.n > 0 && t.misses(t.value):
		return "**missed** by " + number(math.Abs(t.value-t.limit), t.decimals)
	case t.n < t.runs || math.IsNaN(t.value):
		return "too few runs"
	}
	return "met"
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
	unnoticed := func(s samples) float64 { return 100 * float64(len(s)-s.positive()) / float64(len(s)) }
	return slices.Concat([]target{
		failover(plain, headlineRuns), failover(relayed, variantRuns), failover(witnessed, variantRuns), failover(tenGroups, cellRuns),
		atMost("switchover with relay: slowest client, ms", r.of(relayed, underClients, away), variantRuns, samples.max, 150, 0),
		atMost("switchover with relay: median outage, ms", r.of(relayed, underClients, outage), variantRuns, samples.median, 10, 0),
		atLeast("restarts without a lost probe, %", r.of(plain, restarted, outage), restartRuns, unnoticed, 95, 0),
		atMost("connections broken by restarts", r.of(plain, restarted, broken), restartRuns, samples.sum, 0, 0),
	}, groupsTargets(r), idleTargets(r), pairTargets(r), commandTargets(r), []target{
		atLeast("busy host: clients reset", r.of(fullHost, clientsReset), resetRuns, samples.min, vipClients, 0),
		atMost("two vipd hosts answer, ms", r.vipdOverlaps(), headlineRuns, samples.sum, 0, 0),
	})
}
