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
	failover := func(name string, runs int, factor float64) target {
		return atMost("slowest failover, ms: "+name, r.of(name, crashed, outage), runs, samples.max, factor*ms(detect), 0)
	}
	unnoticed := func(s samples) float64 { return 100 * float64(len(s)-s.positive()) / float64(len(s)) }
	return slices.Concat([]target{
		failover(plain, crashRuns, slowest),
		atMost("p99 of failovers, ms", r.of(plain, crashed, outage), crashRuns, func(s samples) float64 { return s.percentile(99) }, 1.15*ms(detect), 0),
		failover(relayed, variantRuns, slowest), failover(witnessed, variantRuns, slowest),
		failover(tenGroups, variantRuns, slowest), failover(mostGroups, variantRuns, 1.5),
		atMost("median failover, ms, against "+keepTuned, r.of(plain, crashed, outage), variantRuns, samples.median,
			r.of(keepTuned, crashed, outage).median(), 0),
		atMost("switchover with relay: slowest client, ms", r.of(relayed, underClients, away), variantRuns, samples.max, 150, 0),
		atMost("switchover with relay: median outage, ms", r.of(relayed, underClients, outage), variantRuns, samples.median, 10, 0),
		atLeast("restarts without a lost probe, %", r.of(plain, restarted, outage), variantRuns, unnoticed, 95, 0),
		atLeast("restarts without a lost probe, %: "+withLinks, r.of(withLinks, restarted, outage), variantRuns, unnoticed, 95, 0),
		atMost("connections broken by restarts", r.of(plain, restarted, broken), variantRuns, samples.sum, 0, 0),
	}, loadedGroupsTargets(r), pairTargets(r), busyTargets(r), throughputTargets(r), []target{
		atMost("idle CPU, % of a core", r.of(plain, idleCPU), cellRuns, samples.mean, 0.5, 2),
		atMost("idle CPU, % of a core: "+twentyGroups, r.of(twentyGroups, idleCPU), cellRuns, samples.mean, 2, 2),
		atMost("idle memory, MiB", r.of(plain, idleMemory), cellRuns, samples.max, 35, 1),
		atMost("two vipd hosts answer, ms", r.vipdOverlaps(), crashRuns, samples.sum, 0, 0),
	})
}

func busyTargets(r *results) (all []target) {
	for _, figure := range busyTimes() {
		relative := func(s samples) float64 { return s.median() / r.of(idleHost, figure).median() }
		all = append(all, atMost("busy host, relative to idle: "+figure, r.of(fullHost, figure), busyRuns, relative, 1.2, 2))
	}
	return append(all,
		atMost("busy host: idle CPU, % of a core", r.of(fullHost, idleCPU), busyRuns, samples.mean, 2, 2),
		atLeast("busy host: clients reset", r.of(fullHost, clientsReset), resetRuns, samples.min, vipClients, 0))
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
