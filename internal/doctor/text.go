package doctor

import (
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/display"
)

// Text formats the findings, then what could not be checked, then what passed.
// Remedies are not wrapped, so that a command can be copied.
func (r Report) Text(style display.Style) string {
	var lines []string
	entry := func(label, text string) []string { return entry(label, text, style.LineWidth()) }
	switch {
	case len(r.Findings) == 0 && len(r.Unknown) == 0:
		lines = append(lines, style.Green("no problems found"))
	case len(r.Findings) == 0:
		lines = append(lines, style.Green("no problems found in the checks that ran"))
	}
	for _, f := range r.Findings {
		for i, line := range entry("! ", f.Check+": "+diag.Diagnostic{Code: f.Code, Text: f.What}.Labelled()) {
			if i == 0 {
				line = style.Yellow(line)
			}
			lines = append(lines, line)
		}
		lines = append(lines, entry("  why: ", f.Why)...)
		lines = append(lines, "  do:  "+display.Plain(f.Remedy))
	}
	for _, u := range r.Unknown {
		lines = append(lines, entry("? ", u.Check+", not checked: "+u.Reason)...)
	}
	if len(r.Well) > 0 {
		lines = append(lines, entry("ok: ", strings.Join(r.Well, ", "))...)
	}
	return strings.Join(lines, "\n")
}

// entry returns a label and its text, wrapped to several lines of at most width characters.
func entry(label, text string, width int) []string {
	lines := display.Wrap(display.Plain(text), width-len(label), "")
	for i := range lines {
		if i > 0 {
			label = strings.Repeat(" ", len(label))
		}
		lines[i] = label + lines[i]
	}
	return lines
}

// Text formats the measurements as tables, with the recommended detect.
func (w *Watched) Text() string {
	rows := [][]string{{"HOST", "ROUND TRIP", "LONGEST", "LOST"}}
	for _, way := range w.Ways {
		rows = append(rows, []string{
			display.Plain(way.Host), precise(way.RoundTrip), precise(way.Longest), fmt.Sprintf("%d of %d", way.Asked-way.Answered, way.Asked),
		})
	}
	lines := display.Table(rows, display.NameWidth)
	lines = append(lines, fmt.Sprintf("this host: timers up to %s late, %.1f %% CPU steal", precise(w.Late), w.Stolen), "")
	rows = [][]string{{"DETECT", "LEASE LOST IN " + w.span()}}
	for _, t := range w.Trials {
		lapses := "never"
		if t.Lapses > 0 {
			lapses = times(t.Lapses)
		}
		rows = append(rows, []string{config.FormatDuration(t.Detect.Duration()), lapses})
	}
	lines = append(lines, display.Table(rows)...)
	return strings.Join(append(lines, w.recommendation()), "\n")
}

// span returns how long the heartbeats were watched.
func (w *Watched) span() string { return display.Span(w.Time.Duration().Round(100 * time.Millisecond)) }

func (w *Watched) recommendation() string {
	switch {
	case len(w.Trials) == 0:
		return "no detect can be recommended: too few hosts have answered"
	case w.Detect == 0:
		return "none of these is recommended: fix the network, or the host, first"
	}
	text := fmt.Sprintf("recommended here: detect: %s; use the highest value recommended on any host", config.FormatDuration(w.Detect.Duration()))
	if w.Time.Duration() < representative {
		text += "\na lower value than the present one is recommended only after --watch 10m or longer"
	}
	return text
}

// precise returns a duration with tenths of milliseconds.
func precise(d control.Millis) string {
	return fmt.Sprintf("%.1f ms", d.Duration().Seconds()*1000)
}
