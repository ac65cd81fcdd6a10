package statustext

import (
	"fmt"
	"strconv"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/display"
)

// storeWidth limits a store's URL in the member table, so that the health
// column fits on an 80-column terminal. `vipd witness status` shows the whole
// URL.
const storeWidth = 24

// members adds the table of the members.
func (p *printer) members() {
	rows := [][]string{{"MEMBER", "ADDRESS", "ROLE", "PRIO", "HEALTH", "HEARD", "VERSION"}}
	for _, m := range p.s.Cluster.Members {
		address := display.Plain(m.Address)
		if m.Store != "" {
			address = display.Fit(address, storeWidth)
		}
		rows = append(rows, []string{
			display.Plain(m.Name), address, p.s.Role(m), rank(m), p.s.Health(m), heard(m), display.Plain(m.Version),
		})
	}
	lines := display.Table(rows, display.NameWidth)
	p.add("")
	p.addColoured(p.style.Bold, lines[0])
	p.add(lines[1:]...)
	p.quorum()
	p.failover()
	p.reasons()
}

func rank(m control.Member) string {
	if m.Witness || m.Priority == 0 {
		return "-"
	}
	return strconv.Itoa(m.Priority)
}

func heard(m control.Member) string {
	switch {
	case m.Self:
		return "this host"
	case m.Contact == nil:
		return "-"
	default:
		return display.Span(m.Contact.Duration()) + " ago"
	}
}

// quorum adds how many voters there are, and the mode of a pair.
func (p *printer) quorum() {
	c := p.s.Cluster
	if c.Paired() {
		p.add(fmt.Sprintf("a host counts as silent after %s without contact; cluster %s", display.Span(c.Detect.Duration()), c.ID))
	} else {
		p.add(votersText(c))
	}
	if c.Pair != nil {
		p.wrap("", p.view().Pair())
	}
}

func votersText(c control.Cluster) string {
	reachable := ""
	if c.Quorum.Reachable != nil {
		reachable = fmt.Sprintf("%s reachable, ", display.Plural(*c.Quorum.Reachable, "voter"))
	}
	return fmt.Sprintf("%s%d needed; failover after %s without contact; cluster %s", reachable, c.Quorum.Needed, display.Span(c.Detect.Duration()), c.ID)
}

// reasons adds why each member holds or does not hold.
func (p *printer) reasons() {
	begun := false
	for _, m := range p.s.Cluster.Members {
		why := p.why(m)
		if why == "" {
			continue
		}
		if !begun {
			p.add("")
			p.addColoured(p.style.Bold, "WHY")
			begun = true
		}
		p.wrap("  ", display.Fit(display.Fit(m.Name, display.NameWidth)+": "+why, 4*p.width))
	}
}

func (p *printer) why(m control.Member) string {
	m.Why = diag.WithoutHints(p.s.Unrepeated(m.Why)) // the warnings at the top show them
	if !m.HoldDown.After(p.now) {
		return m.Why
	}
	wait := fmt.Sprintf("its hold-down ends at %s (in %s), because it lost the VIP soon after taking it",
		display.Clock(m.HoldDown, p.now), display.Span(m.HoldDown.Sub(p.now)))
	if m.Why == "" {
		return wait
	}
	return m.Why + "; " + wait
}
