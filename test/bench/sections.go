package main

import (
	"context"
	"errors"
	"time"
)

// The numbers of runs. They let the whole benchmark end in about an hour.
const (
	slowRuns     = 8 // of a system that takes seconds for each
	cellRuns     = 20
	variantRuns  = 28
	headlineRuns = 100
)

// section is a part of the benchmark that has the machine to itself.
type section struct {
	name    string
	seconds int // that it is expected to take on two idle cores
	measure func(ctx context.Context, b *bench, r *record) error
}

func sections() []section {
	var short []cell
	for _, s := range shortSystems() {
		short = append(short, cell{s, crash(), cellRuns, 1})
	}
	return []section{
		{"crash", 480, headline(crash(), headlineRuns)},
		{"stop", 100, headline(stop(), cellRuns)},
		{"partition", 120, headline(partition(), cellRuns)},
		{"idle", 70, measureIdle},
		{"commands", 240, measureCommands},
		{"groups32-loaded", 330, inRounds(loadedCell(groupedVipd(loadedGroups, 32)))},
		{"groups32-weighted", 330, inRounds(loadedCell(weightedVipd()))},
		{"groups32-loaded-keepalived", 270, inRounds(loadedCell(loadedKeepalived()))},
		{"groups", 75, inRounds(cell{groupedVipd(tenGroups, 10), crash(), cellRuns, 1})},
		{"groups32", 100, inRounds(cell{groupedVipd(mostGroups, 32), crash(), cellRuns, 1})},
		{"groups32-keepalived", 60, inRounds(cell{groupedKeepalived(keepMost, 32), crash(), cellRuns, 1})},
		{"pair-crash", 550, measurePairCrashes},
		{"pair", 100, measurePairs},
		{"pair-faults", 160, measurePairFaults},
		{"faults", 50, func(ctx context.Context, b *bench, r *record) error {
			frozen := inRounds(
				cell{plainVipd(), freeze(), cellRuns, 2}, cell{tunedKeepalived(), freeze(), cellRuns, 2}, cell{defaultKeepalived(), freeze(), slowRuns, 4})
			return errors.Join(frozen(ctx, b, r), inRounds(cell{plainVipd(), switchover(), cellRuns, 1})(ctx, b, r))
		}},
		{"load", 55, measureLoad},
		{"short", 55, inRounds(short...)},
		{"relay", 45, inRounds(cell{relayVipd(), crash(), variantRuns, 7})},
		{"witness", 35, inRounds(cell{witnessVipd(), crash(), variantRuns, 7})},
		{"switchover", 35, inRounds(cell{servingVipd(), clientSwitchover(), variantRuns, 2})},
		{"restart", 100, measureRestarts},
		{"balancer", 65, inRounds(
			cell{balanced(plainVipd()), clientCrash(), slowRuns, 4},
			cell{balanced(relayVipd()), clientCrash(), slowRuns, 4},
			cell{balanced(defaultKeepalived()), clientCrash(), slowRuns, 4})},
		{"pacemaker", 70, inRounds(cell{defaultPacemaker(), crash(), slowRuns, 4}, cell{tunedPacemaker(), crash(), slowRuns, 4})},
		{"service", 80, inRounds(
			cell{checked(plainVipd()), deadService(), slowRuns, 2}, cell{checked(defaultKeepalived()), deadService(), slowRuns, 2},
			cell{checked(defaultPacemaker()), deadService(), slowRuns, 2}, cell{defaultPacemaker(), pacemakerSwitchover(), slowRuns, 2})},
		{"programs", 30, measurePrograms},
		{"throughput", 110, measureThroughput},
		{"busy", 190, measureBusyHost},
	}
}

// headline measures a row of the README's table. Each system has the machine to itself.
func headline(f fault, runs int) func(context.Context, *bench, *record) error {
	return func(ctx context.Context, b *bench, r *record) (err error) {
		rested := plainVipd()
		if f.name == crashed {
			rested.rest = connectTime
		}
		for _, c := range []cell{{rested, f, runs, 1}, {tunedKeepalived(), f, runs, 1}, {defaultKeepalived(), f, slowRuns, 1}} {
			err = errors.Join(err, inRounds(c)(ctx, b, r))
		}
		return err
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
