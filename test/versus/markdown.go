package versus

import "strings"

// Markdown is a table for the manual.
type Markdown struct{ strings.Builder }

// NewMarkdown returns a table that has only its head.
func NewMarkdown(heads ...string) *Markdown {
	t := new(Markdown)
	t.Row(heads...)
	t.WriteString(strings.Repeat("|---", len(heads)) + "|\n")
	return t
}

// Row adds a row.
func (t *Markdown) Row(cells ...string) { t.WriteString("| " + strings.Join(cells, " | ") + " |\n") }
