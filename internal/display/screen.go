package display

import (
	"cmp"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// Screen is the size of a terminal, in characters.
type Screen struct{ Columns, Rows int }

// ScreenOf returns the size of the terminal out. ok is false if out is no terminal, or one that does
// not understand control sequences.
func ScreenOf(out io.Writer) (s Screen, ok bool) {
	file, ok := out.(*os.File)
	if !ok || os.Getenv("TERM") == "dumb" {
		return s, false
	}
	size, err := unix.IoctlGetWinsize(int(file.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return s, false
	}
	return Screen{Columns: cmp.Or(int(size.Col), 80), Rows: cmp.Or(int(size.Row), 24)}, true // a serial line has no size
}

// IsTerminal reports whether a stream is a terminal.
func IsTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetTermios(int(file.Fd()), unix.TCGETS)
	return err == nil
}

// Redraw returns the control sequences and text that replace the screen's
// content without flicker: they overwrite each line from the top and clear the
// rest (ECMA-48 §8.3.21, 8.3.41, 8.3.39). Lines that do not fit are omitted.
func (s Screen) Redraw(text string) string {
	const (
		home       = "\x1b[H"
		clearLine  = "\x1b[K"
		clearBelow = "\x1b[J"
	)
	lines := strings.Split(text, "\n")
	lines = lines[:min(len(lines), s.Rows-1)]
	return home + strings.Join(lines, clearLine+"\n") + clearLine + "\n" + clearBelow
}
