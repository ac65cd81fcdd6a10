package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// The marks in a strip. Each mark stands for a short period.
const (
	markAnswer  = '#' // the host answered at least half of the probes
	markSome    = '+' // the host answered fewer than half of the probes
	markSilence = '.' // the host answered no probe
	markTwo     = 'X' // the host answered while another host did too
	markAhead   = ' ' // no probe was sent, or the period is still to come
)

// stripWidth is the number of marks in a line. The whole line must fit into 80 columns: the demo
// can't draw over a line that the terminal has wrapped.
const stripWidth = 70

// strip returns a line for each host that shows when the host answered. The last line shows the
// time, beginning with the fault.
func strip(t lab.Timeline, from, to, trouble time.Duration) []string {
	step := (to - from) / stripWidth
	var lines []string
	for i, name := range t.Hosts {
		var marks strings.Builder
		for cell := range stripWidth {
			at := from + time.Duration(cell)*step
			marks.WriteRune(mark(t.Between(at, at+step), i))
		}
		lines = append(lines, fmt.Sprintf("%-5s %s", name, marks.String()))
	}
	return append(lines, ruler(from, step, trouble))
}

// mark returns the mark of a host for one period.
func mark(t lab.Timeline, host int) rune {
	answered, sent := 0, 0
	for _, tick := range t.Ticks {
		if tick.Sent < 0 {
			continue
		}
		sent++
		if tick.Answered.Has(host) {
			answered++
		}
	}
	switch {
	case sent == 0:
		return markAhead
	case answered == 0:
		return markSilence
	case overlapped(t, host):
		return markTwo
	case 2*answered < sent:
		return markSome
	default:
		return markAnswer
	}
}

func overlapped(t lab.Timeline, host int) bool {
	for _, span := range t.Overlaps() {
		if span.Answered.Has(host) {
			return true
		}
	}
	return false
}

// ruler labels the start of the fault, and each half second after it.
func ruler(from, step, trouble time.Duration) string {
	line := []rune(strings.Repeat(" ", stripWidth))
	put := func(at time.Duration, label string) {
		if cell := int((at - from) / step); cell >= 0 && cell < stripWidth {
			copy(line[cell:], []rune(label))
		}
	}
	put(trouble, "|trouble")
	for after := 500 * time.Millisecond; after < time.Minute; after += 500 * time.Millisecond {
		put(trouble+after, fmt.Sprintf("|%.1f s", after.Seconds()))
	}
	return strings.TrimRight("      "+string(line), " ")
}
