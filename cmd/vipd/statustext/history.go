package statustext

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/cmd/vipd/terminal"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/internal/diag"
)

// History returns what `vipd history` prints for h, in lines of the width that style has. Times are in
// zone.
func History(h control.History, zone *time.Location, style terminal.Style) string {
	p := &printer{now: h.Time.In(zone), style: style, width: style.LineWidth()}
	if len(h.Outages) > 0 {
		p.wrap("", h.Availability.ServiceText())
	}
	p.wrap("", h.Availability.Text(p.now)+"; "+summed(h.Availability.Sum))
	p.outages(h.Outages)
	p.changes(h.Changes, h.Outages)
	if len(h.Days) > 0 {
		p.add("")
		p.addColoured(p.style.Bold, "OLDER DAYS (TOTALS ONLY)")
	}
	for _, d := range h.Days {
		p.wrap("", d.Date+": "+summed(d.Sum))
	}
	return strings.Join(p.lines, "\n")
}

// wrap appends a text, with indent before each line.
func (p *printer) wrap(indent, text string) {
	for _, line := range terminal.Wrap(control.Plain(text), p.width-len(indent), "  ") {
		p.lines = append(p.lines, indent+line)
	}
}

// outages lists the failures of the service, each with its reason below it.
func (p *printer) outages(outages []control.Outage) {
	if len(outages) == 0 {
		return
	}
	rows := [][]string{{"WHEN", "FAILED ON", "SERVICE DOWN"}}
	for _, o := range outages {
		rows = append(rows, []string{o.Time.In(p.now.Location()).Format(time.DateTime), terminal.Name(o.Host), o.Text()})
	}
	lines := terminal.Table(rows)
	p.add("")
	p.addColoured(p.style.Bold, lines[0])
	for i, o := range outages {
		p.add(lines[i+1])
		p.wrap("  ", diag.WithoutHints(o.Reason))
	}
}

// changes lists the changes of holder, each with its reason below it.
func (p *printer) changes(changes []control.Change, outages []control.Outage) {
	if len(changes) == 0 {
		return
	}
	rows := [][]string{{"WHEN", "HOLDER", "NO HOLDER", "SERVICE DOWN"}}
	for _, c := range changes {
		rows = append(rows, []string{c.Time.In(p.now.Location()).Format(time.DateTime), moved(c), c.Gap(), serviceDowntime(c, outages)})
	}
	const others = 50 // the width of the other columns
	lines := terminal.Table(rows, p.width, p.width-others)
	p.add("")
	p.addColoured(p.style.Bold, lines[0])
	for i, c := range changes {
		p.add(lines[i+1])
		p.wrap("  ", c.Reason)
		if c.Lost != "" {
			p.wrap("  ", terminal.Name(c.From)+" says: "+c.Lost)
		}
	}
}

func moved(c control.Change) string {
	if c.Again {
		return terminal.Name(c.To) + " again"
	}
	return terminal.Name(c.From) + " → " + terminal.Name(c.To)
}

// serviceDowntime formats the service's downtime, from the start of the hook that stopped
// it to the end of the hook that started it.
func serviceDowntime(c control.Change, outages []control.Outage) string {
	if c.Started == 0 && slices.ContainsFunc(outages, func(o control.Outage) bool { return o.Covers(c.Time) }) {
		return "did not start"
	}
	if c.Started == 0 || c.From == "" {
		return ""
	}
	return control.Span((c.Stopping + c.Unheld + c.Started).Duration())
}

// summed formats the number of changes of holder and the downtime.
func summed(s control.Sum) string {
	n := s.Changes.Operator + s.Changes.Cloud + s.Changes.Holder + s.Changes.Loss
	if n == 0 && s.Unheld == 0 {
		return "the holder did not change"
	}
	text := fmt.Sprintf("%s, no holder for %s", terminal.Plural(n, "change"), control.Span(s.Unheld.Duration()))
	if s.Longest < s.Unheld {
		text += fmt.Sprintf(" in total, longest %s", control.Span(s.Longest.Duration()))
	}
	if s.Asked > 0 {
		text += fmt.Sprintf("; %s of it in requested switchovers", control.Span(s.Asked.Duration()))
	}
	if s.Unknown > 0 {
		text += fmt.Sprintf("; unknown for %s", terminal.Plural(s.Unknown, "change"))
	}
	return text
}
