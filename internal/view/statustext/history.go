package statustext

import (
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

// History returns what `vipd history` prints for h, in lines of the width that style has. Times are in
// zone.
func History(h control.History, zone *time.Location, style display.Style) string {
	p := &printer{now: h.Time.In(zone), style: style, width: style.LineWidth()}
	p.wrap("", h.Availability.DowntimeText(p.now))
	p.downtime(h)
	p.changes(h.Changes)
	if len(h.Days) > 0 {
		p.add("")
		p.addColoured(p.style.Bold, "OLDER CHANGES (TOTALS ONLY)")
	}
	for _, d := range h.Days {
		p.wrap("", d.Date+": "+summed(d.Sum))
	}
	return strings.Join(p.lines, "\n")
}

// wrap appends a text, with indent before each line.
func (p *printer) wrap(indent, text string) {
	for _, line := range display.Wrap(display.Plain(text), p.width-len(indent), "  ") {
		p.lines = append(p.lines, indent+line)
	}
}

// downtime lists the periods without service, each with its reason below it.
func (p *printer) downtime(h control.History) {
	if len(h.Downtime) == 0 {
		return
	}
	rows := [][]string{{"DOWN AT", "FOR", "KIND"}}
	unlisted := h.Availability.ServiceDown
	for _, d := range h.Downtime {
		rows = append(rows, []string{d.Time.In(p.now.Location()).Format(time.DateTime), d.Text(), d.Kind()})
		unlisted -= d.Lasted
	}
	lines := display.Table(rows)
	p.add("")
	p.addColoured(p.style.Bold, lines[0])
	for i, d := range h.Downtime {
		p.add(lines[i+1])
		p.wrap("  ", d.Why())
	}
	if unlisted.Duration() >= time.Millisecond {
		p.add("and " + unlisted.Text() + " in older periods")
	}
}

// changes lists the changes of holder, each with its reason below it.
func (p *printer) changes(changes []control.Change) {
	if len(changes) == 0 {
		return
	}
	rows := [][]string{{"WHEN", "HOLDER", "NO HOLDER"}}
	for _, c := range changes {
		rows = append(rows, []string{c.Time.In(p.now.Location()).Format(time.DateTime), moved(c), c.Gap()})
	}
	const others = 40 // the width of the other columns
	lines := display.Table(rows, p.width, p.width-others)
	p.add("")
	p.addColoured(p.style.Bold, lines[0])
	for i, c := range changes {
		p.add(lines[i+1])
		p.wrap("  ", c.Reason)
		if c.Lost != "" {
			p.wrap("  ", display.Name(c.From)+" says: "+c.Lost)
		}
	}
}

func moved(c control.Change) string {
	if c.Again {
		return display.Name(c.To) + " again"
	}
	return display.Name(c.From) + " → " + display.Name(c.To)
}

// summed formats the number of changes of holder and the time without one.
func summed(s control.Sum) string {
	n := s.Changes.Operator + s.Changes.Cloud + s.Changes.Holder + s.Changes.Loss
	if n == 0 && s.Unheld == 0 {
		return "the holder did not change"
	}
	text := fmt.Sprintf("%s, no holder for %s", display.Plural(n, "change"), display.Span(s.Unheld.Duration()))
	if s.Longest < s.Unheld {
		text += fmt.Sprintf(" in total, longest %s", display.Span(s.Longest.Duration()))
	}
	if s.Asked > 0 {
		text += fmt.Sprintf("; %s of it in requested switchovers", display.Span(s.Asked.Duration()))
	}
	if s.Unknown > 0 {
		text += fmt.Sprintf("; unknown for %s", display.Plural(s.Unknown, "change"))
	}
	return text
}
