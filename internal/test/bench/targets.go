package main

import "math"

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

func (t target) verdict() string {
	switch {
	case t.n > 0 && (t.atLeast && t.value < t.limit || !t.atLeast && t.value > t.limit):
		return "**missed** by " + number(math.Abs(t.value-t.limit), t.decimals)
	case t.n < t.runs || math.IsNaN(t.value):
		return "too few runs"
	}
	return "met"
}

func targets(r *results) []target {
	atMost := func(what string, s samples, runs int, statistic func(samples) float64, limit float64, decimals int) target {
		return target{what, statistic(s), limit, false, decimals, len(s), runs}
	}
	failover := func(name string, runs int) target {
		return atMost("slowest failover, ms: "+name, r.of(name, crashed, outage), runs, samples.max, slowest*ms(detect), 0)
	}
	throughput := func(name, base string, limit float64) target {
		ratios := r.of(name, offloaded).over(r.of(base, offloaded))
		return target{"relative throughput: " + name, ratios.median(), limit, true, 3, len(ratios), cellRuns}
	}
	return []target{
		failover(plain, crashRuns),
		atMost("p99 of failovers, ms", r.of(plain, crashed, outage), crashRuns, func(s samples) float64 { return s.percentile(99) }, 1.15*ms(detect), 0),
		failover(relayed, variantRuns), failover(tenGroups, variantRuns), failover(witnessed, variantRuns),
		atMost("switchover with relay: slowest client, ms", r.of(relayed, underClients, away), variantRuns, samples.max, 150, 0),
		atMost("switchover with relay: median outage, ms", r.of(relayed, underClients, outage), variantRuns, samples.median, 10, 0),
		throughput(oneAddress+toVIP, bare, 0.97), throughput(oneAddress+toHost, bare, 0.97),
		throughput(manyAddresses+toVIP, bare, 0.97), throughput(manyAddresses+toHost, bare, 0.97),
		throughput(manyGroups+toVIP, bare, 0.9), throughput(manyGroups+toHost, bare, 0.9),
		throughput(viaRelay, bareVXLAN, 0.9),
		atMost("idle CPU, % of a core", r.of(plain, idleCPU), cellRuns, samples.mean, 1, 2),
		atMost("idle memory, MiB", r.of(plain, idleMemory), cellRuns, samples.max, 35, 1),
		atMost("two vipd hosts answer, ms", r.vipdOverlaps(), crashRuns, samples.sum, 0, 0),
	}
}
