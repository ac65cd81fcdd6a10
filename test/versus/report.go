package versus

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Result is what came of a cell.
type Result struct {
	Name    string
	Verdict string   // one word
	Figures string   // of both systems
	Reasons []string // why the cell has failed; none if it has passed
	Notes   []string // whatever else helps a reader
}

// Report prints each result when it arrives, and the totals. It is safe for concurrent use.
type Report struct {
	Out io.Writer

	mu      sync.Mutex
	results []Result
}

// Add prints a result.
func (r *Report) Add(result Result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results = append(r.results, result)
	fmt.Fprintf(r.Out, "%-6s %-42s %s\n", result.Verdict, result.Name, result.Figures)
	for _, line := range slices.Concat(result.Reasons, result.Notes) {
		fmt.Fprintf(r.Out, "       %s\n", line)
	}
}

// Finish repeats the failures and prints the totals. It returns an error unless all cells have passed.
func (r *Report) Finish() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	counts := map[string]int{}
	var failures []string
	for _, result := range r.results {
		counts[result.Verdict]++
		if len(result.Reasons) > 0 {
			failures = append(failures, fmt.Sprintf("%s %s: %s\n", result.Verdict, result.Name, strings.Join(result.Reasons, "; ")))
		}
	}
	slices.Sort(failures)
	var totals []string
	for _, verdict := range slices.Sorted(maps.Keys(counts)) {
		totals = append(totals, fmt.Sprintf("%d %s", counts[verdict], verdict))
	}
	fmt.Fprintf(r.Out, "\n%s%s\n", strings.Join(failures, ""), strings.Join(totals, ", "))
	fmt.Fprintf(r.Out, "%d passed, %d failed\n", len(r.results)-len(failures), len(failures))
	if len(failures) > 0 {
		return fmt.Errorf("%d of %d have failed", len(failures), len(r.results))
	}
	return nil
}
