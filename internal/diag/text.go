package diag

import (
	"regexp"
	"strings"

	"github.com/vipd/vipd/internal/hint"
)

// Reasons travel between members, and into the history, as one string in the form of [Diagnostic.String]
// and hint.Text. This file is the only place that takes that form apart.

const hintStart = " (hint: "

// word returns a unit, path or URL as one argument of a command in a hint.
func word(text string) string { return hint.Quote(text) }

// String returns the text and the hint as one line.
func (d Diagnostic) String() string {
	if d.Hint == "" {
		return d.Text
	}
	return d.Text + hintStart + d.Hint + ")"
}

// Labelled is [Diagnostic.String] for people, who can look up the code at its end.
func (d Diagnostic) Labelled() string {
	if d.Code == Other || d.Code == "" {
		return d.String()
	}
	return d.String() + " [" + string(d.Code) + "]"
}

// Lines returns each diagnostic as one line.
func Lines(all []Diagnostic) []string {
	lines := make([]string, len(all))
	for i, d := range all {
		lines[i] = d.String()
	}
	return lines
}

// Uncoded returns the diagnostic for a warning that arrived as plain text.
func Uncoded(warning string) Diagnostic {
	return withHint(Diagnostic{Code: Other, Severity: Warning}, warning)
}

// caused returns a warning that ends in a reason, which may be empty or have a hint.
func caused(code Code, subject, text, why string) Diagnostic {
	if why != "" {
		text += ": " + why
	}
	return withHint(Diagnostic{Code: code, Severity: Warning, Subject: subject}, text)
}

// withHint returns d with the text and the hint of line. A hint in the middle of line stays in the text.
func withHint(d Diagnostic, line string) Diagnostic {
	d.Text = line
	if at := hints.FindAllStringIndex(line, -1); len(at) > 0 && at[len(at)-1][1] == len(line) && strings.HasSuffix(line, ")") {
		start := at[len(at)-1][0]
		d.Text = line[:start]
		d.Hint = line[start+len(hintStart) : len(line)-1]
	}
	return d
}

// hints matches a hint, which may contain parentheses, or may have been truncated with the reason.
var hints = regexp.MustCompile(regexp.QuoteMeta(hintStart) + `(?:[^()]|\([^()]*\))*(?:\)|(?:\([^()]*)?$)`)

// WithoutHints removes the hints from a reason.
func WithoutHints(reason string) string { return hints.ReplaceAllString(reason, "") }

// WithBackoff adds to d, which says why member is unhealthy, at what time of day that ends.
func (d Diagnostic) WithBackoff(member, until string) Diagnostic {
	if d.Hint != "" {
		d.Hint += "; "
	}
	d.Hint += "it may try again at " + until + ", or after `vipd resume " + member + "`"
	return d
}
