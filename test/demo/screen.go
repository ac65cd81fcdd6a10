package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/lab"
)

// screen is the output of the demo. On a terminal the timelines move. A file gets only the last
// state of each timeline, without colours.
type screen struct {
	w        io.Writer
	terminal bool
}

func newScreen(w io.Writer) *screen {
	s := &screen{w: w}
	if file, ok := w.(*os.File); ok && os.Getenv("TERM") != "dumb" {
		_, err := unix.IoctlGetTermios(int(file.Fd()), unix.TCGETS)
		s.terminal = err == nil
	}
	return s
}

// The colours as codes for the terminal (ECMA-48, SGR).
const (
	bold  = "1"
	green = "32"
	red   = "31"
)

func (s *screen) dye(colour, text string) string {
	if !s.terminal {
		return text
	}
	return "\x1b[" + colour + "m" + text + "\x1b[0m"
}

func (s *screen) heading(format string, args ...any) {
	fmt.Fprintf(s.w, "\n%s\n", s.dye(bold, fmt.Sprintf(format, args...)))
}

func (s *screen) line(format string, args ...any) { fmt.Fprintf(s.w, "  "+format+"\n", args...) }

func (s *screen) typed(format string, args ...any) {
	fmt.Fprintf(s.w, "  %s\n", s.dye(bold, fmt.Sprintf(format, args...)))
}

// watch shows which hosts answer between from and to. On a terminal it shows this live.
func (s *screen) watch(ctx context.Context, p *lab.Prober, from, to, trouble time.Duration) {
	drawn := 0
	for ctx.Err() == nil {
		now := p.Now()
		if s.terminal || now >= to {
			drawn = s.draw(strip(p.Timeline(from), from, to, trouble), drawn)
		}
		if now >= to {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(min(50*time.Millisecond, to-now)):
		}
	}
}

// draw writes the lines over the last drawn lines, and returns the number of lines.
func (s *screen) draw(lines []string, drawn int) int {
	if drawn > 0 {
		fmt.Fprintf(s.w, "\x1b[%dA", drawn)
	}
	for _, line := range lines {
		line = strings.ReplaceAll(line, string(markAnswer), s.dye(green, string(markAnswer)))
		line = strings.ReplaceAll(line, string(markTwo), s.dye(red, string(markTwo)))
		fmt.Fprintf(s.w, "  %s\n", line)
	}
	return len(lines)
}
