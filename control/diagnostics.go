package control

import (
	"slices"

	"github.com/vipd/vipd/internal/diag"
)

// Diagnostic describes one problem: a stable code, a severity ("warning" or "critical"), the member,
// check or unit concerned, a text and a hint.
type Diagnostic = diag.Diagnostic

// diagnose returns the daemon's diagnostics and warnings, and those that follow from the rest of the
// status, the critical ones first.
func (s Status) diagnose() []Diagnostic {
	all, plain := slices.Clone(s.Diagnostics), s.Warnings
	s.Warnings = slices.Concat(lines(all), plain) // the findings do not repeat these
	for _, text := range slices.Concat(plain, s.findings()) {
		all = append(all, Diagnostic{Code: diag.Other, Severity: diag.Warning, Text: text})
	}
	for i, d := range all {
		all[i].Text, all[i].Hint = forInstance(d.Text, s.Instance), forInstance(d.Hint, s.Instance)
	}
	return diag.Sorted(all)
}

// lines returns each diagnostic as a warning.
func lines(all []Diagnostic) []string {
	texts := make([]string, len(all))
	for i, d := range all {
		texts[i] = d.String()
	}
	return texts
}
