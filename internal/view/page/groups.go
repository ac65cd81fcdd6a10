package page

import (
	"net/url"
	"strings"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/view"
	"github.com/vipd/vipd/internal/view/explain"
)

// group is a line of the overview.
type group struct {
	Name, Link, Addresses, Holder, Since string
	Mood                                 view.Mood
}

// overview returns what the page shows of several groups. Each group has a page of its own.
func overview(s control.Status, log []events.Event) layout {
	shared := s
	shared.History = nil
	shared.Availability = nil
	shared.Downtime = nil
	shared.Groups = nil
	v := newLayout(shared, log, explain.Story{})
	v.Title = "Every VIP group has a holder"
	v.Since = ""
	v.Holds = ""
	v.Host = plainRows(still(s).Daemon())
	if clauses := still(s).Unserved(); len(clauses) > 0 {
		v.Title = sentence(strings.Join(clauses, "; "))
	}
	v.judge(s)
	holds := make(map[string][]string)
	for _, part := range s.Parts() {
		name := display.Plain(part.GroupName())
		words := still(part)
		holder, mood := words.Holder()
		g := group{
			Name: name, Link: "ui?group=" + url.QueryEscape(part.GroupName()), Addresses: display.Plain(words.Addresses()),
			Holder: display.Plain(holder), Mood: mood,
		}
		if h := part.Holder; h != nil {
			g.Since = display.Clock(h.Since, s.Time)
			holds[g.Holder] = append(holds[g.Holder], name)
		}
		v.Groups = append(v.Groups, g)
	}
	for i, m := range v.Members {
		v.Members[i].Role = ""
		v.Members[i].Why = "holds nothing"
		if names := holds[m.Name]; len(names) > 0 {
			v.Members[i].Why = "holds " + strings.Join(names, ", ")
		}
	}
	return v
}
