package statustext

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/view"
)

// groups writes the status of several groups: who holds which, and the members. -g shows one group.
func (p *printer) groups() {
	p.groupsHeadline()
	rows := [][]string{{"GROUP", "ADDRESS", "HOLDER", "SINCE", "THIS HOST"}}
	for _, part := range p.s.Parts() {
		own := view.View{Status: part, Now: p.now}
		holder, _ := own.Holder()
		row := []string{display.Plain(part.GroupName()), own.Addresses(), display.Plain(holder), "", part.Node.State}
		if part.Node.Witness {
			row[4] = "only votes"
		}
		if h := part.Holder; h != nil {
			row[3] = own.Since(h.Since)
		}
		rows = append(rows, row)
	}
	p.table(rows)
	rows = [][]string{{"MEMBER", "ADDRESS", "ROLE", "HOLDS", "HEALTH", "HEARD", "VERSION"}}
	for _, m := range p.s.Cluster.Members {
		rows = append(rows, []string{
			display.Plain(m.Name), display.Plain(m.Address), role(m), display.Plain(strings.Join(p.heldBy(m.Name), ", ")),
			p.health(m), heard(m), display.Plain(m.Version),
		})
	}
	p.table(rows)
	p.quorum()
	p.groupFailovers()
	p.add("", "`vipd status -g NAME` shows one group")
}

// groupsHeadline says whether each group has a holder, and what is wrong.
func (p *printer) groupsHeadline() {
	parts := p.s.Parts()
	p.verdict(cmp.Or(strings.Join(p.view().Unserved(), "; "), display.Plural(len(parts), "group")+" of addresses, and each has a holder"))
	for _, part := range parts {
		p.appointment(part)
	}
}

// table adds a table whose first row is the header.
func (p *printer) table(rows [][]string) {
	lines := display.Table(rows, display.NameWidth)
	p.add("")
	p.addColoured(p.style.Bold, lines[0])
	p.add(lines[1:]...)
}

// heldBy returns the names of the groups that a member holds.
func (p *printer) heldBy(member string) []string {
	var names []string
	for _, part := range p.s.Parts() {
		if part.Holder != nil && part.Holder.Name == member {
			names = append(names, part.GroupName())
		}
	}
	return names
}

// health returns the worst health that a member has in a group.
func (p *printer) health(m control.Member) string {
	for _, part := range p.s.Groups {
		i := slices.IndexFunc(part.Cluster.Members, func(other control.Member) bool { return other.ID == m.ID })
		if i >= 0 && part.Health(part.Cluster.Members[i]) == "UNHEALTHY" {
			return "UNHEALTHY"
		}
	}
	return p.s.Health(m)
}

// role returns a member's role, regardless of what it leads or holds.
func role(m control.Member) string {
	if m.Voter && !m.Witness && !m.Paused {
		return "voter"
	}
	m.Leader = false
	return control.Status{}.Role(m)
}

// groupsLine returns the status of several groups as one line.
func (p *printer) groupsLine() string {
	var parts []string
	for _, m := range p.s.Cluster.Members {
		if names := p.heldBy(m.Name); len(names) > 0 {
			parts = append(parts, fmt.Sprintf("%s holds %s", m.Name, strings.Join(names, ", ")))
		}
	}
	return strings.Join(append(parts, p.view().Unserved()...), "; ")
}
