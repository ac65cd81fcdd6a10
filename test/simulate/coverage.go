package simulate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
)

// tally counts the verdicts and the uses of exemptions in one run, for all its groups.
type tally struct{ verdicts, uses []atomic.Int64 }

func newTally() *tally {
	return &tally{make([]atomic.Int64, len(invariants)), make([]atomic.Int64, len(exemptions))}
}

// Count says how often something happened, and in how many runs.
type Count struct{ Times, Runs int64 }

// Coverage says how much one run, or many, have put the invariants to the test.
type Coverage struct {
	Verdicts   map[string]Count // of each invariant that applies to a profile of the runs, or has a verdict anyway
	Exemptions map[string]Count // the uses of each exemption
}

// coverage returns the counts of a run with the profile p.
func (t *tally) coverage(p Profile) Coverage {
	c := Coverage{make(map[string]Count), make(map[string]Count)}
	for _, i := range invariants {
		if n := t.verdicts[i.index].Load(); n > 0 || i.applies(p) {
			c.Verdicts[i.statement] = Count{n, min(n, 1)}
		}
	}
	for _, e := range exemptions {
		n := t.uses[e.index].Load()
		c.Exemptions[e.name] = Count{n, min(n, 1)}
	}
	return c
}

// Add adds the counts of other runs.
func (c *Coverage) Add(o Coverage) {
	c.Verdicts, c.Exemptions = addCounts(c.Verdicts, o.Verdicts), addCounts(c.Exemptions, o.Exemptions)
}

func addCounts(sum, more map[string]Count) map[string]Count {
	if sum == nil {
		sum = make(map[string]Count)
	}
	for name, n := range more {
		sum[name] = Count{sum[name].Times + n.Times, sum[name].Runs + n.Runs}
	}
	return sum
}

// Untested returns the invariants that apply and have reached no verdict.
func (c *Coverage) Untested() []string {
	return slices.DeleteFunc(rarestFirst(c.Verdicts), func(statement string) bool { return c.Verdicts[statement].Times > 0 })
}

// String returns a table of the invariants and one of the exemptions, each with the rarest first.
func (c *Coverage) String() string {
	var b strings.Builder
	table := func(times, what string, counts map[string]Count) {
		fmt.Fprintf(&b, "\n%9s %5s  %s\n", times, "runs", what)
		for _, name := range rarestFirst(counts) {
			fmt.Fprintf(&b, "%9d %5d  %s\n", counts[name].Times, counts[name].Runs, name)
		}
	}
	table("verdicts", "invariant", c.Verdicts)
	table("uses", "exemption", c.Exemptions)
	return b.String()
}

func rarestFirst(counts map[string]Count) []string {
	return slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[a].Runs, counts[b].Runs), cmp.Compare(counts[a].Times, counts[b].Times), cmp.Compare(a, b))
	})
}
