// Package diag describes the problems that vipd reports to operators.
//
// A problem is written once, where it is detected, as a [Diagnostic]. Programs compare its code, never
// its text. Each file of this package holds the codes of one subject, their meanings and their
// constructors.
package diag

import (
	"cmp"
	"errors"
	"slices"
)

// Code identifies a kind of problem. A released code keeps its meaning.
type Code string

// Other is the code of a warning that arrived as plain text.
var Other = declare("other",
	"a warning without a code of its own")

// Severity says how urgent a problem is.
type Severity string

// The severities.
const (
	Warning  Severity = "warning"  // needs attention, as when the next failure would be an outage
	Critical Severity = "critical" // clients are not served, or data is at risk
)

// Diagnostic describes one problem. Code is stable; Text and Hint may change between releases, but
// stay the same while the problem lasts.
type Diagnostic struct {
	Code     Code     `json:"code"`
	Severity Severity `json:"severity"`
	Subject  string   `json:"subject,omitempty"` // the member, check, script or unit concerned
	Text     string   `json:"text"`
	Hint     string   `json:"hint,omitempty"` // the remedy: one line without a full stop
}

// CriticalIf returns d, as a critical diagnostic if clients are not served.
func (d Diagnostic) CriticalIf(unserved bool) Diagnostic {
	if unserved {
		d.Severity = Critical
	}
	return d
}

// Err returns d as an error, from which [Of] recovers it. Package hint finds its hint.
func (d Diagnostic) Err() error { return carrier{d} }

type carrier struct{ d Diagnostic }

func (c carrier) Error() string { return c.d.Text }

func (c carrier) Hint() string { return c.d.Hint }

// Of returns the diagnostic that err or an error that it wraps was made from.
func Of(err error) (Diagnostic, bool) {
	c, ok := errors.AsType[carrier](err)
	return c.d, ok
}

// Has reports whether one of the diagnostics has one of the codes.
func Has(all []Diagnostic, codes ...Code) bool {
	return slices.ContainsFunc(all, func(d Diagnostic) bool { return slices.Contains(codes, d.Code) })
}

// AnyCritical reports whether one of the diagnostics is critical.
func AnyCritical(all []Diagnostic) bool {
	return slices.ContainsFunc(all, func(d Diagnostic) bool { return d.Severity == Critical })
}

// BySeverity orders the critical diagnostics first.
func BySeverity(a, b Diagnostic) int { return cmp.Compare(a.Severity.rank(), b.Severity.rank()) }

// Sorted returns the diagnostics with the critical ones first, and otherwise in their order. Of
// several with the same code and subject it keeps the first of those, except for the code [Other]. It drops
// those that another one hides.
func Sorted(all []Diagnostic) []Diagnostic {
	kept := []Diagnostic{}
	for _, d := range slices.SortedStableFunc(slices.Values(all), BySeverity) {
		if slices.ContainsFunc(all, func(cause Diagnostic) bool { return cause.hides(d) }) {
			continue
		}
		if d.Code == Other || !slices.ContainsFunc(kept, func(k Diagnostic) bool { return k.Code == d.Code && k.Subject == d.Subject }) {
			kept = append(kept, d)
		}
	}
	return kept
}

func (s Severity) rank() int {
	if s == Critical {
		return 0
	}
	return 1
}
