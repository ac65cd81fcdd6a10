package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// figure is a line of the summary.
type figure struct {
	Name, Value string
	Bad         bool
}

// figures returns the summary of the run.
func (r record) figures() []figure {
	all := r.everything().Length()
	silent, _ := r.silence(r.everything())
	_, quietLongest := r.silence(r.quiet()...)
	_, calmLongest := r.silence(r.calm()...)
	list := []figure{
		{Name: "two holders", Value: lab.Millis(r.overlap()), Bad: r.overlap() > 0},
		{Name: "faults", Value: fmt.Sprintf("%d in %d rounds", len(r.Faults), len(r.Rounds))},
		{Name: "available", Value: fmt.Sprintf("%.2f %% of %v", 100*(1-float64(silent)/float64(max(all, 1))), all.Round(time.Second))},
		{
			Name: "longest without an answer while no fault was active", Value: lab.Millis(quietLongest) + "; once one holder was back: " + lab.Millis(calmLongest),
		},
		{Name: "back to one holder after the last repair", Value: r.backs(), Bad: len(r.failures()) > 0},
		{Name: fmt.Sprintf("later than %v", r.limit()), Value: fmt.Sprintf("%d of %d rounds", r.late(), len(r.Rounds)), Bad: r.late() > 0},
		{
			Name: fmt.Sprintf("status OK with the client unserved for over %v", unservedLimit), Value: fmt.Sprintf("%d of %d checks", len(r.falseOKs()), len(r.Audits)),
			Bad: len(r.falseOKs()) > 0,
		},
		{Name: "hooks out of order", Value: fmt.Sprint(len(r.Hooks)), Bad: len(r.Hooks) > 0},
		{Name: "daemons that exited unasked", Value: fmt.Sprint(len(r.unasked()))},
		{Name: "probes", Value: fmt.Sprintf("%d rounds of one a millisecond, %d missed, %d unclear", int(all/time.Millisecond), r.Missed, r.Unclear)},
	}
	return list
}

// backs says how long it took until a holder was back.
func (r record) backs() string {
	var backs []time.Duration
	for _, round := range r.Rounds {
		if round.Back >= 0 {
			backs = append(backs, round.Back)
		}
	}
	if len(backs) == 0 {
		return "never"
	}
	slices.Sort(backs)
	quantile := func(share float64) string { return lab.Millis(lab.Quantile(backs, share)) }
	return fmt.Sprintf("median %s, p95 %s, longest %s", quantile(0.5), quantile(0.95), quantile(1))
}

// unasked lists the starts of daemons that no fault had ended.
func (r record) unasked() []event {
	return slices.DeleteFunc(slices.Clone(r.Events), func(e event) bool {
		return e.Kind != "start" || slices.ContainsFunc(r.active(e.At-r.Restart, e.At+time.Millisecond), func(f fault) bool {
			return (f.Kind == "kill" || f.Kind == "reboot") && slices.Contains(f.Hosts, e.Host)
		})
	})
}

// write prints the summary, and then all errors.
func (r record) write(w io.Writer) {
	fmt.Fprintf(w, "\nseed %d, %d hosts, detect %v, %s\n\n", r.Seed, len(r.Hosts), r.Detect, r.Version)
	for _, c := range r.counts() {
		fmt.Fprintf(w, "  %5d  %s\n", c.Times, c.Kind)
	}
	fmt.Fprintln(w)
	for _, f := range r.figures() {
		fmt.Fprintf(w, "%-52s  %s\n", f.Name, f.Value)
	}
	for _, e := range r.unasked() {
		fmt.Fprintf(w, "unasked: vipd on %s was started again at %s; active before: %s\n", e.Host, at(e.At), labels(r.active(e.At-2*time.Second, e.At)))
	}
	for _, text := range r.Hooks {
		fmt.Fprintln(w, "hooks:", text)
	}
	for _, round := range r.Rounds {
		if round.Failure != "" {
			fmt.Fprintf(w, "NOT BACK: round %d, %s: %s\n", round.Number, at(round.From), round.Failure)
		}
	}
	for _, a := range r.falseOKs() {
		fmt.Fprintf(w, "FALSE OK: %s at %s, client unserved for %s: %s; active: %s\n",
			a.Host, at(a.At), lab.Millis(a.Unserved), a.Line, labels(r.active(a.At-a.Unserved, a.At)))
	}
	for _, s := range r.Overlap {
		fmt.Fprintf(w, "TWO HOLDERS: %s answered at %s for %s; seed %d; active: %s\n",
			strings.Join(r.names(s.Answered), " and "), at(s.From), lab.Millis(s.Length()), r.Seed, labels(r.active(s.From-r.Detect, s.To)))
	}
}

func labels(faults []fault) string {
	var texts []string
	for _, f := range faults {
		texts = append(texts, f.label())
	}
	if len(texts) == 0 {
		return "nothing"
	}
	return strings.Join(texts, " · ")
}

// at returns an instant of the run as text.
func at(d time.Duration) string { return fmt.Sprintf("%.3f s", d.Seconds()) }
