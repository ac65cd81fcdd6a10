package statustext

import "github.com/vipd/vipd/control"

// routing adds an entry for each route or rule.
func (p *printer) routing(name string, states []control.RouteState) {
	for _, s := range states {
		p.entry(name, s.String())
	}
}
