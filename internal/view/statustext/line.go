package statustext

import (
	"strings"
	"unicode/utf8"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/view"
)

// The limits of [Line], in characters. It has to fit into an alert.
const (
	lineLength    = 400
	firstLength   = 300 // of the first diagnostic's text
	problemLength = 200 // of each other's
	shortCause    = 20  // a cause of up to this length is repeated
)

// Line returns the status as one line: who holds, and what is wrong, the worst first. It gives each cause once, and
// only the first hint. It counts the problems for which there is no room.
func Line(s control.Status) string {
	p := &printer{s: s}
	line := p.view().Holding()
	all := s.AllDiagnostics()
	if s.Grouped() {
		line = p.groupsLine()
	}
	if view.VerdictOf(s) == view.OK {
		return display.Plain(line + "; all is well")
	}
	said := ""
	room := firstLength
	for i, d := range all {
		text := diag.WithoutHints(d.Text)
		d.Text = display.Abridge(withoutCause(text, said), room)
		room = problemLength
		said = said + text + "\n"
		if i > 0 || utf8.RuneCountInString(line+"; "+d.String()) > lineLength {
			d.Hint = ""
		}
		if i > 0 && utf8.RuneCountInString(line+"; "+d.Text) > lineLength {
			line += "; " + display.Plural(len(all)-i, "more warning")
			break
		}
		line += "; " + d.String()
	}
	return display.Plain(line)
}

// withoutCause shortens a text that ends in a cause with which one of the lines of said ends too.
func withoutCause(text, said string) string {
	for at := range text {
		if cause, ok := strings.CutPrefix(text[at:], ": "); ok && len(cause) > shortCause && strings.Contains(said, cause+"\n") {
			return text[:at] + " (same cause)"
		}
	}
	return text
}
