package display

import (
	"cmp"
	"io"
	"os"
)

// The range of line widths, in characters. Longer lines are hard to read.
const (
	minWidth = 60
	maxWidth = 100
)

// Style is how text looks on a certain output.
type Style struct {
	Colours bool // lines are coloured (ECMA-48 §8.3.117); otherwise they stay unchanged
	Width   int  // maximum line length in characters; 0 means the default, see LineWidth
}

// LineWidth returns the maximum line length in characters: 60 … 100, 100 by
// default.
func (s Style) LineWidth() int { return cmp.Or(s.Width, maxWidth) }

// Bold is for headings.
func (s Style) Bold(line string) string { return s.colour("1", line) }

// Green is for a good state.
func (s Style) Green(line string) string { return s.colour("1;32", line) }

// Yellow is for a state that an operator should look at.
func (s Style) Yellow(line string) string { return s.colour("33", line) }

// Red is for a state that an operator must correct now.
func (s Style) Red(line string) string { return s.colour("1;31", line) }

func (s Style) colour(code, line string) string {
	if !s.Colours {
		return line
	}
	return "\x1b[" + code + "m" + line + "\x1b[0m"
}

// StyleFor returns the style for out. It has colours if out is a terminal and the user has not turned
// colours off (no-color.org), and lines as wide as the terminal.
func StyleFor(out io.Writer) Style {
	screen, ok := ScreenOf(out)
	if !ok {
		return Style{}
	}
	return Style{Colours: os.Getenv("NO_COLOR") == "", Width: min(max(screen.Columns, minWidth), maxWidth)}
}
