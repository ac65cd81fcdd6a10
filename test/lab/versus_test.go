//go:build integration

package lab

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// The tests in this file run the same fault against keepalived and against a pair in the mode available, and compare
// what a client sees.

// sampleCells are those of `make ci`.
var sampleCells = []string{
	"plain/standby ifdown",
	"anti-spoofing/both firewalls",
	"IPv6/router, peer off",
	"crossover/holder dead port",
	"cloud/standby dead port",
	"two networks/holder dead port",
	"bridge with guests/holder drops all",
}

// lostFaults are those in which keepalived is better on every network. docs/benchmarks.md says why.
var lostFaults = []string{"holder crash, standby read-only"}

// slowFaults are the known losses at the default detect. Each has a delay that does not shrink with detect, and may cost
// slowMargin more there.
var slowFaults = []string{
	"holder hung disk", "quiet, holder drops all", "drops all, then successor reboots", "drops all, then successor is unhealthy",
}

const slowMargin = time.Second

func TestPairVersusKeepalivedSample(t *testing.T) {
	t.Parallel()
	ran := runCells(t, func(cell string) bool { return slices.Contains(sampleCells, cell) })
	if ran != len(sampleCells) {
		t.Errorf("only %d of %q exist", ran, sampleCells)
	}
	for _, name := range slices.Concat(lostFaults, slowFaults) {
		if !strings.Contains(testkit.Read(t, "../../docs/benchmarks.md"), name) {
			t.Errorf("docs/benchmarks.md does not say why keepalived wins %q", name)
		}
	}
}

func TestPairVersusKeepalived(t *testing.T) {
	tier.Verify(t)
	t.Logf("%d cells", runCells(t, func(string) bool { return true }))
}

func runCells(t *testing.T, chosen func(cell string) bool) (count int) {
	for _, m := range mishaps() {
		for _, n := range topologies {
			cell := n.name + "/" + m.name
			if m.applies != nil && !m.applies(n) || !chosen(cell) {
				continue
			}
			count++
			t.Run(cell, func(t *testing.T) {
				t.Parallel()
				runCell(t, n, m)
			})
		}
	}
	return count
}

func runCell(t *testing.T, n topology, m mishap) {
	var theirs outcome
	var oracle sync.WaitGroup
	defer oracle.Wait()
	oracle.Go(func() {
		t.Run("keepalived", func(t *testing.T) {
			a := newArena(t, n, m.disks)
			a.startKeepalived()
			theirs = a.suffer(m)
		})
	})
	a := newArena(t, n, m.disks)
	a.startVipd()
	ours := a.suffer(m)
	a.compareHistory(m, ours)
	oracle.Wait()
	t.Logf("%-48s vipd: %v, then %v; keepalived: %v, then %v", n.name+"/"+m.name, ours.during, ours.after, theirs.during, theirs.after)

	losses := compareOutcomes(m, n.detect(), ours, theirs)
	switch known := slices.Contains(lostFaults, m.name); {
	case !ours.after.served:
		t.Error("the client is not served after the repair")
	case known && len(losses) == 0:
		t.Error("this fault is no longer lost: remove it from the list and from the manual")
	case !known && len(losses) > 0:
		t.Error(strings.Join(losses, "; "))
		for _, r := range slices.Concat(ours.during.missed, ours.after.missed) {
			t.Logf("the request of %s took %v by the neighbour cache and at each host (0s: lost)", r.sent.UTC().Format("15:04:05.000"), r.took)
		}
	}
}

// compareOutcomes returns where vipd has broken its promise.
func compareOutcomes(m mishap, detect time.Duration, ours, theirs outcome) (losses []string) {
	lose := func(broken bool, what string) {
		if broken {
			losses = append(losses, what)
		}
	}
	limit := 3 * detect
	if detect < time.Second && slices.Contains(slowFaults, m.name) {
		limit += slowMargin
	}
	lose(theirs.during.served && !ours.during.served, "only keepalived serves during the fault")
	lose(ours.during.outage > theirs.during.outage+limit, "the fault costs over 3 × detect more")
	lose(ours.after.outage > theirs.after.outage+3*detect, "the repair costs over 3 × detect more")
	lose(ours.during.overlap > 0 && theirs.during.overlap == 0, "only vipd has two holders during the fault")
	lose(ours.after.overlap > 0 && theirs.after.overlap == 0 && !theirs.bothBound, "only vipd has two holders after the repair")
	lose(ours.after.overlap > 5*detect, "two holders remain for over 5 × detect")
	lose(m.harmless && ours.during.outage+ours.after.outage > 0, "the client has lost packets")
	lose(m.harmless && ours.hooks > 0, "the holder has run a hook")
	return losses
}
