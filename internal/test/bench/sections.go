package main

import (
	"context"
	"time"
)

// The numbers of runs.
const (
	pacemakerRuns = 12
	cellRuns      = 20
	variantRuns   = 100
	crashRuns     = 500 // for the 99th percentile
)

// section is a part of the benchmark that has the machine to itself.
type section struct {
	name    string
	seconds int // that it is expected to take on two idle cores
	measure func(ctx context.Context, b *bench, r *record) error
}

func sections() []section {
	each := func(s system, labs int) (cells []cell) {
		for _, f := range []fault{stop(), freeze(), partition()} {
			cells = append(cells, cell{s, f, cellRuns, labs})
		}
		return cells
	}
	var short []cell
	for _, s := range shortSystems() {
		short = append(short, cell{s, crash(), cellRuns, 1})
	}
	return []section{
		{"busy", 260, measureBusyHost},
		{"load", 55, measureLoad},
		{"groups", 350, inRounds(cell{groupedVipd(tenGroups, 10), crash(), variantRuns, 1})},
		{"groups32", 450, inRounds(cell{groupedVipd(mostGroups, 32), crash(), variantRuns, 1})},
		{"groups32-loaded", 330, inRounds(loadedGroupsCell())},
		{"crash", 400, inRounds(cell{plainVipd(), crash(), crashRuns, 8})},
		{"throughput", 200, measureThroughput},
		{"pacemaker", 110, inRounds(
			cell{defaultPacemaker(), crash(), pacemakerRuns, 3}, cell{tunedPacemaker(), crash(), pacemakerRuns, 3})},
		{"service", 110, inRounds(
			cell{checked(plainVipd()), deadService(), pacemakerRuns, 2}, cell{checked(defaultKeepalived()), deadService(), pacemakerRuns, 2},
			cell{checked(defaultPacemaker()), deadService(), pacemakerRuns, 2}, cell{defaultPacemaker(), pacemakerSwitchover(), pacemakerRuns, 2})},
		{"short", 55, inRounds(short...)},
		{"relay", 150, inRounds(cell{relayVipd(), crash(), variantRuns, 7})},
		{"witness", 100, inRounds(cell{witnessVipd(), crash(), variantRuns, 7})},
		{"pair", 330, measurePairs},
		{"pair-faults", 480, measurePairFaults},
		{"switchover", 90, inRounds(cell{servingVipd(), clientSwitchover(), variantRuns, 2})},
		{"restart", 280, measureRestarts},
		{"faults", 30, inRounds(append(each(plainVipd(), 2), cell{plainVipd(), switchover(), cellRuns, 2})...)},
		{"keepalived", 70, inRounds(append(each(defaultKeepalived(), 3), cell{defaultKeepalived(), crash(), cellRuns, 3})...)},
		{"keepalived-tuned", 80, inRounds(append(each(tunedKeepalived(), 2), cell{tunedKeepalived(), crash(), variantRuns, 6})...)},
		{"idle", 55, measureIdle},
		{"programs", 30, measurePrograms},
		{"balancer", 100, inRounds(
			cell{balanced(plainVipd()), clientCrash(), cellRuns, 4},
			cell{balanced(relayVipd()), clientCrash(), cellRuns, 4},
			cell{balanced(defaultKeepalived()), clientCrash(), cellRuns, 4})},
	}
}

func sectionNames() (names []string) {
	for _, s := range sections() {
		names = append(names, s.name)
	}
	return names
}

// hungAfter returns when a section counts as hung. A slow machine does not get there, since each wait of a run has its own timeout.
func (s section) hungAfter(scale float64) time.Duration {
	return time.Duration(5*float64(s.seconds)*max(1, scale))*time.Second + maxFailures*settleTimeout
}
