package statustext

import (
	"fmt"
	"unicode/utf8"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/view"
)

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
