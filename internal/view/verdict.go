// Package view turns a status into what the terminal, the page and the monitoring plugin lay out. They choose no
// verdict and no wording of their own, so they cannot disagree.
package view

import "github.com/vipd/vipd/internal/control"

// Verdict sums up a status. Its value is the exit code of a monitoring plugin.
type Verdict int

// The verdicts.
const (
	OK Verdict = iota
	Warning
	Critical
	Unknown
)

// VerdictOf judges all groups of s.
func VerdictOf(s control.Status) Verdict {
	switch {
	case s.Critical():
		return Critical
	case len(s.Unknown()) > 0:
		return Unknown
	case len(s.AllDiagnostics()) > 0:
		return Warning
	}
	return OK
}

// Mood is the colour of a text. Its value is a CSS class of the page.
type Mood string

// The moods. The zero value is neutral.
const (
	Good Mood = "good"
	Warn Mood = "warn"
	Bad  Mood = "bad"
)

// Mood returns the colour of the verdict.
func (v Verdict) Mood() Mood {
	return [...]Mood{OK: Good, Warning: Warn, Critical: Bad, Unknown: Warn}[v]
}
