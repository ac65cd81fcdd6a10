//go:build mutants

package simulate

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/election/lease"
)

// TestMutantsOfRestores expects the random operator to make a term fall or to change the history when restores
// go unnoticed. A second holder needs a restore that the probe for other owners misses too.
func TestMutantsOfRestores(t *testing.T) {
	defer func() { lease.LeaveOut = "" }()
	for seed := uint64(1); seed < maxSeeds/10; seed++ {
		lease.LeaveOut = "restore"
		broken := strings.Join(runSeed(t, seed, Restores(seed)).Broken, "\n")
		if !strings.Contains(broken, "after term") && !strings.Contains(broken, "history") {
			continue
		}
		t.Logf("seed %d: %s", seed, broken)
		lease.LeaveOut = ""
		if r := runSeed(t, seed, Restores(seed)); len(r.Broken) > 0 {
			t.Errorf("with the rule, seed %d: %q\n%s", seed, r.Broken, r.Timeline)
		}
		return
	}
	t.Fatal("no seed breaks an invariant")
}

// TestMutantsOfOneHistory expects members to end with different states if they do not compare their logs.
func TestMutantsOfOneHistory(t *testing.T) {
	defer func() { lease.LeaveOut = "" }()
	lease.LeaveOut = "one history"
	for seed := uint64(1); seed < maxSeeds/10; seed++ {
		if broken := strings.Join(runSeed(t, seed, Restores(seed)).Broken, "\n"); strings.Contains(broken, "and the holder") {
			t.Logf("seed %d", seed)
			return
		}
	}
	t.Fatal("no seed breaks an invariant")
}
