package statustext

import (
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/view"
)

// failover says whether a failover of the group would work.
func (p *printer) failover() {
	if f := p.s.Failover; f != nil {
		p.wrap("", "next failover: "+f.Text())
		p.failoverNotes(view.View{Status: p.s, Now: p.now}.FailoverNotes())
	}
}

// groupFailovers explains the groups that are not ready for a failover, or says that all are.
func (p *printer) groupFailovers() {
	ready := 0
	for _, part := range p.s.Parts() {
		if f := part.Failover; f != nil && f.State == control.FailoverReady {
			ready++
		} else if f != nil {
			p.wrap("", "next failover of "+part.GroupName()+": "+f.Text())
		}
	}
	condition := ""
	if c := p.s.Cluster; c.Paired() {
		condition = "; the other host takes over " + view.Takeover(pair.Mode(c.Pair.Mode))
	}
	if ready == len(p.s.Parts()) {
		p.wrap("", "next failover: ready in all groups"+condition)
	} else if ready > 0 {
		p.wrap("", "next failover: ready in the other groups"+condition)
	}
	p.failoverNotes(view.View{Status: p.s, Now: p.now}.GroupFailoverNotes())
}

func (p *printer) failoverNotes(notes []string) {
	for _, note := range notes {
		p.wrap("  ", note)
	}
}
