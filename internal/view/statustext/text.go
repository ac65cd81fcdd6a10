package statustext

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/view"
)

// handOvers is how many recent changes of holder are shown. -o json prints all.
const handOvers = 5

// minAvailabilityWindow is the minimum length of history for which the availability is
// meaningful.
const minAvailabilityWindow = 24 * time.Hour

// printer formats a status for quick reading: the most important things first,
// one per line.
type printer struct {
	s     control.Status
	now   time.Time
	style display.Style
	width int // of a line, in characters
	lines []string
}

// Text returns what `vipd status` prints for s, in lines of the width that style has. Times are in
// zone.
func Text(s control.Status, zone *time.Location, style display.Style) string {
	p := &printer{s: s, now: s.Time.In(zone), style: style, width: style.LineWidth()}
	if s.Grouped() {
		p.groups()
		return strings.Join(p.lines, "\n")
	}
	p.headline()
	if len(s.Cluster.Members) > 0 {
		p.members()
	}
	p.host()
	p.history()
	return strings.Join(p.lines, "\n")
}

func (p *printer) view() view.View { return view.View{Status: p.s, Now: p.now} }

// add appends lines, sanitized for a terminal and truncated to the width.
func (p *printer) add(lines ...string) {
	for _, line := range lines {
		p.lines = append(p.lines, display.Fit(display.Plain(line), p.width))
	}
}

// addColoured appends one line in a colour.
func (p *printer) addColoured(colour func(string) string, line string) {
	p.lines = append(p.lines, colour(display.Fit(display.Plain(line), p.width)))
}

// headline names the holder, since when the member has held, and what is wrong.
func (p *printer) headline() {
	since := ""
	if h := p.s.Holder; h != nil {
		since = " since " + display.Since(h.Since, p.now)
	}
	p.verdict(p.view().Holding() + since)
	p.appointment(p.s)
}

// appointment describes the scheduled switchover, if any.
func (p *printer) appointment(s control.Status) {
	a := s.Cluster.Appointment
	if a == nil {
		return
	}
	what := "the VIP"
	cancel := "vipd transfer --cancel"
	if s.Group != "" {
		what = what + " of " + s.Group
		cancel = cancel + " -g " + s.Group
	}
	text := fmt.Sprintf("%s moves to %s on %s, as scheduled by %s; `%s` cancels that", what,
		display.Fit(cmp.Or(a.Node, "the best eligible member"), display.NameWidth),
		a.At.In(p.now.Location()).Format(time.DateTime), display.Fit(a.By, 2*display.NameWidth), cancel)
	p.wrap("  ", text)
}

// verdict adds a text in the colour of the status, and the warnings below it.
func (p *printer) verdict(text string) {
	verdict := view.VerdictOf(p.s)
	warnings := p.s.AllDiagnostics()
	colour := map[view.Mood]func(string) string{view.Good: p.style.Green, view.Warn: p.style.Yellow, view.Bad: p.style.Red}[verdict.Mood()]
	if verdict == view.OK {
		text += "; all is well"
	} else if len(warnings) > 0 {
		text += "; " + display.Plural(len(warnings), "warning")
	}
	for _, line := range display.Wrap(text, p.width, "  ") {
		p.addColoured(colour, line)
	}
	for _, warning := range warnings {
		p.wrap("  ", "! "+warning.Labelled())
	}
}

// history lists the last hand-overs, the newest first.
func (p *printer) history() {
	if len(p.s.History) == 0 {
		return
	}
	var rows [][]string
	for _, c := range p.s.History[:min(len(p.s.History), handOvers)] {
		rows = append(rows, []string{
			c.Time.In(p.now.Location()).Format(time.DateTime),
			display.Name(c.From) + " → " + display.Name(c.To),
			fmt.Sprintf("term %d", c.Term),
			display.Plain(c.Reason),
		})
	}
	p.add("")
	p.addColoured(p.style.Bold, "RECENT MOVES")
	for _, line := range display.Table(rows) {
		p.add("  " + line)
	}
	if a := p.s.Availability; a != nil && a.Until.Sub(a.Since) >= minAvailabilityWindow {
		p.wrap("  ", a.DowntimeText(p.now))
	}
}

// WitnessRole says what a witness does.
const WitnessRole = view.WitnessRole

// host adds the state of the responding host.
func (p *printer) host() {
	n := p.s.Node
	n.Reason = p.s.Unrepeated(n.Reason)
	p.add("")
	title := fmt.Sprintf("THIS HOST  %s is %s since %s", display.Fit(n.Name, display.NameWidth), n.State, display.Since(n.Since, p.now))
	if line := control.Because(title, display.Plain(n.Reason)); utf8.RuneCountInString(line) <= p.width {
		p.addColoured(p.style.Bold, line)
	} else {
		p.addColoured(p.style.Bold, title)
		p.entry("reason", n.Reason)
	}
	for _, row := range append(p.view().Host(), p.view().Daemon()...) {
		p.entry(row.Name, row.Text)
	}
}

// entry appends a name and its text, wrapped to several lines if necessary.
func (p *printer) entry(name, text string) {
	const indent = "           "
	for i, line := range display.Wrap(display.Fit(display.Plain(text), 4*p.width), p.width-len(indent), "") {
		if i == 0 {
			line = fmt.Sprintf("  %-*s%s", len(indent)-2, name, line)
		} else {
			line = indent + line
		}
		p.lines = append(p.lines, line)
	}
}
