package page

import (
	"net/url"
	"slices"
	"strings"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/control/explain"
	"github.com/vipd/vipd/events"
)

// group is a line of the overview.
type group struct{ Name, Link, Addresses, Holder, Since, Mood string }

// overview returns what the page shows of several groups. Each group has a page of its own.
func overview(s control.Status, log []events.Event) view {
	mood, warnings := verdict(s)
	unheld, unknown, down := s.Unheld(), s.Unknown(), s.Down()
	parts := s.Parts()
	s.History, s.Availability, s.Outages = nil, nil, nil
	s.Groups = nil
	v := newView(s, log, explain.Story{})
	v.Host = slices.DeleteFunc(v.Host, func(e entry) bool { return e.Name != "certificate" && e.Name != "version" }) // the others concern a group
	v.Title, v.Since, v.Holds, v.Mood, v.Warnings = "Every VIP group has a holder", "", "", mood, warnings
	switch {
	case len(unheld) > 0:
		v.Title = "No known holder of " + control.Plain(strings.Join(unheld, ", "))
	case len(down) > 0:
		v.Title = "The service of " + control.Plain(strings.Join(down, ", ")) + " is down"
	case len(unknown) > 0:
		v.Title = "The holder of " + control.Plain(strings.Join(unknown, ", ")) + " is unknown"
	}
	holds := make(map[string][]string)
	for _, part := range parts {
		name := control.Plain(part.GroupName())
		g := group{Name: name, Link: "ui?group=" + url.QueryEscape(part.GroupName()), Addresses: addresses(part), Holder: "nobody", Mood: "bad"}
		if h := part.Holder; h != nil {
			g.Holder, g.Since, g.Mood = control.Plain(h.Name), control.Clock(h.Since, s.Time), ""
			if h.Service == control.ServiceDown {
				g.Mood = "bad"
			}
			holds[g.Holder] = append(holds[g.Holder], name)
		} else if part.HolderUnknown() {
			g.Holder, g.Mood = "unknown", "warn"
		}
		v.Groups = append(v.Groups, g)
	}
	for i, m := range v.Members {
		v.Members[i].Role, v.Members[i].Why = "", "holds nothing"
		if names := holds[m.Name]; len(names) > 0 {
			v.Members[i].Why = "holds " + strings.Join(names, ", ")
		}
	}
	return v
}
