package main

import (
	"context"
	"time"
)

// The numbers of runs.
const (
	cellRuns    = 20
	variantRuns = 100
	crashRuns   = 500
)

// section is a part of the benchmark that has the machine to itself.
type section struct {
	name    string
	limit   time.Duration // after this time the section ends with the samples that it has
	measure func(ctx context.Context, b *bench, r *record) error
}

func sections() []section {
	each := func(s system, faults ...fault) (cells []cell) {
		for _, f := range faults {
			cells = append(cells, cell{s, f, cellRuns, 1})
		}
		return cells
	}
	return []section{
		{"crash", 330 * time.Second, inRounds(cell{plainVipd(), crash(), crashRuns, 8})},
		{"relay", 110 * time.Second, inRounds(cell{relayVipd(), crash(), variantRuns, 7})},
		{"groups", 240 * time.Second, inRounds(cell{groupedVipd(tenGroups, 10), crash(), variantRuns, 2})},
		{"witness", 130 * time.Second, inRounds(cell{witnessVipd(), crash(), variantRuns, 7})},
		{"switchover", 130 * time.Second, inRounds(cell{servingVipd(), clientSwitchover(), variantRuns, 2})},
		{restartSection, 240 * time.Second, measureRestarts},
		{"throughput", 150 * time.Second, measureThroughput},
		{"idle", 110 * time.Second, measureIdle},
		{"faults", 100 * time.Second, inRounds(each(plainVipd(), switchover(), stop(), freeze(), partition())...)},
		{"keepalived", 220 * time.Second, inRounds(append(
			each(defaultKeepalived(), crash(), stop(), freeze(), partition()),
			each(tunedKeepalived(), crash(), stop(), freeze(), partition())...)...)},
		{"programs", 120 * time.Second, measurePrograms},
		{"balancer", 200 * time.Second, inRounds(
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
