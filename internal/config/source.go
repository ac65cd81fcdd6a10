package config

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	utf "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// source is the text of a file. Messages show the line with the problem.
type source struct {
	name  string
	lines []string
	shown []string // the lines for messages, without secrets
	ends  []int    // the column after each line
}

// position is a location in a file. Lines and columns count from 1; columns
// count characters.
type position struct{ line, column int }

func newSource(name string, data []byte) source {
	text, _, _ := transform.String(utf.BOMOverride(transform.Nop), string(data)) // what it cannot decode becomes U+FFFD
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	s := source{name: name, lines: strings.Split(strings.TrimSuffix(text, "\n"), "\n")}
	s.shown = maskFencing(maskParams(s.lines))
	for i, line := range s.lines {
		s.shown[i] = maskCredential(s.shown[i])
		s.ends = append(s.ends, utf8.RuneCountInString(line)+1)
	}
	return s
}

func (s source) problem(at position, hint, message string) Problem {
	at = s.clamp(at)
	return Problem{
		File: s.name, Line: at.line, Column: at.column,
		Message: message, Hint: hint,
		text: s.shown[at.line-1],
	}
}

// clamp moves a position past the end of the file or of a line back to that
// end.
func (s source) clamp(at position) position {
	if at.line > len(s.lines) {
		at = position{len(s.lines), s.ends[len(s.lines)-1]}
	}
	at.line = max(at.line, 1)
	at.column = min(max(at.column, 1), s.ends[at.line-1])
	return at
}

// around returns the characters before and at a position; 0 where there is
// none.
func (s source) around(at position) (before, on rune) {
	if at.line < 1 || at.line > len(s.lines) {
		return 0, 0
	}
	line := []rune(s.lines[at.line-1])
	if i := at.column - 2; i >= 0 && i < len(line) {
		before = line[i]
	}
	if i := at.column - 1; i >= 0 && i < len(line) {
		on = line[i]
	}
	return before, on
}

// excerpt shows at most width characters of a line, with a caret below a column.
func excerpt(text string, column int) string {
	const (
		width = 100
		lead  = 60
	)
	line := []rune(strings.Map(visible, text))
	caret := max(column-1, 0)
	if cut := caret - lead; len(line) > width && cut > 0 && cut < len(line) {
		line = line[cut:]
		caret = lead
		line[0] = '…'
	}
	if len(line) > width {
		line = append(line[:width-1:width-1], '…')
	}
	return fmt.Sprintf("    %s\n    %s^", string(line), strings.Repeat(" ", caret))
}

// visible replaces characters that are not one column wide or could disturb a terminal.
func visible(r rune) rune {
	switch {
	case r == '\t':
		return '→'
	case !unicode.IsPrint(r):
		return utf8.RuneError
	}
	return r
}

// quote quotes, escapes and truncates text from the file for use in a message.
func quote(text string) string {
	const longest = 60
	text = maskCredential(text)
	if runes := []rune(text); len(runes) > longest {
		text = string(runes[:longest]) + "…"
	}
	return fmt.Sprintf("%q", text)
}
