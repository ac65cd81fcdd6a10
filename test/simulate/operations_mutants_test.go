//go:build mutants

package simulate

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/election/lease"
)

// TestMutantsOfOperations leaves out one rule about changing the groups at a time, and expects the random
// operator to expose that. The seed that does must be clean with the rule.
func TestMutantsOfOperations(t *testing.T) {
	for name, mutant := range map[string]struct {
		want  string
		first uint64 // a seed that has found it; goroutine order varies, so the search goes on from there
	}{
		"the witness is a founder": {"a healthy majority", 1},
		"claim until commit":       {"a refused reload has given up", 2},
		"claim until stopped":      {"has stopped it", 1},
	} {
		t.Run(name, func(t *testing.T) {
			seed := findWithout(t, name, mutant.first, mutant.want)
			if r := runSeed(t, seed, Operations(seed)); len(r.Broken) > 0 {
				t.Errorf("with the rule, seed %d: %q\n%s", seed, r.Broken, r.Timeline)
			}
		})
	}
}

// findWithout returns the first seed that breaks the wanted invariant without a rule.
func findWithout(t *testing.T, rule string, first uint64, want string) uint64 {
	t.Helper()
	lease.LeaveOut = rule
	defer func() { lease.LeaveOut = "" }()
	for seed := first; seed < first+maxSeeds/10; seed++ {
		if broken := strings.Join(runSeed(t, seed, Operations(seed)).Broken, "\n"); strings.Contains(broken, want) {
			t.Logf("seed %d: %s", seed, broken)
			return seed
		}
	}
	t.Fatal("no seed breaks the invariant")
	return 0
}
