package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
)

// report prints each row when it ends, and a summary.
type report struct {
	stdout, stderr io.Writer

	mu         sync.Mutex
	rows       int
	lost, void []string // the names, each with its reasons
}

func (r *report) add(row row) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rows == 0 {
		fmt.Fprintln(r.stdout, "Each pair of figures is vipd / keepalived.")
	}
	r.rows++
	verdict := "ok"
	reasons := row.losses()
	if flaws := row.flaws(); len(flaws) > 0 {
		verdict = "VOID"
		reasons = flaws
		r.void = append(r.void, row.name+": "+strings.Join(reasons, "; "))
	} else if len(reasons) > 0 {
		verdict = "LOST"
		r.lost = append(r.lost, row.name+": "+strings.Join(reasons, "; "))
	}
	fmt.Fprintf(r.stdout, "%-4s %-34s %s\n", verdict, row.name, figures(row))
	for _, reason := range reasons {
		fmt.Fprintf(r.stdout, "       %s\n", reason)
	}
	fmt.Fprint(r.stderr, row.journals)
}

func figures(r row) string {
	a := r.vipd
	b := r.control
	text := fmt.Sprintf("%3d requests, failed %d/%d, slowest %.1f/%.1f s, log lines %d/%d, switchover %.1f/%.1f s",
		r.condition.load.total(), a.failed, b.failed, a.slowest.Seconds(), b.slowest.Seconds(),
		len(a.log), len(b.log), a.switchover.Seconds(), b.switchover.Seconds())
	for _, code := range a.status.overload {
		text += ", " + string(code)
	}
	return text
}

// finish prints the summary, and returns an error unless all rows have passed.
func (r *report) finish() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(r.stdout, "\nvipd loses %d of %d rows, and %d are void\n", len(r.lost), r.rows, len(r.void))
	for _, line := range slices.Sorted(slices.Values(r.lost)) {
		fmt.Fprintln(r.stdout, "lost:", line)
	}
	for _, line := range slices.Sorted(slices.Values(r.void)) {
		fmt.Fprintln(r.stdout, "void:", line)
	}
	failed := len(r.lost) + len(r.void)
	fmt.Fprintf(r.stdout, "%d passed, %d failed\n", r.rows-failed, failed)
	if failed > 0 {
		return fmt.Errorf("%d rows have not passed", failed)
	}
	return nil
}
