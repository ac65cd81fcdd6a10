package page

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/view"
	"github.com/vipd/vipd/internal/view/explain"
)

// layout is the template's data. Apart from the timeline it contains no running
// time, so the page changes only when something has happened.
type layout struct {
	Title    string
	Mood     view.Mood
	Since    string
	Holds    string // who holds, if the title is about the service
	Warnings []warning
	Groups   []group // empty on the page of one group
	Part     bool    // this is the page of one of several groups
	Members  []member
	Quorum   string
	NotReady string // why the next failover would not work
	Lanes    []lane
	Began    string // when the timeline begins
	Changes  []change
	Total    string // the downtime
	Downtime []downtime
	Story    explain.Story // of the last change
	Host     []view.Row
	Events   []eventRow
	Zone     string
}

type member struct {
	Name, Role, Health, Mood string
	Facts                    string
	Why                      string
}

type warning struct{ Text, Mood string }

type downtime struct{ When, Lasted, Kind, Reason, Mood string }

type change struct{ When, From, To, Gap, Reason string }

// eventRow is an event of the responding host.
type eventRow struct{ When, Text, Details, Mood string }

// How much the page lists. `vipd history` and `vipd events` have the rest.
const (
	shownChanges = 10
	shownEvents  = 15
	longDetails  = 300 // characters of an event
)

func newLayout(s control.Status, log []events.Event, story explain.Story) layout {
	if s.Grouped() {
		return overview(s, log)
	}
	words := still(s)
	v := layout{Title: sentence(words.Holding()), Zone: zone(s)}
	if h := s.Holder; h != nil {
		v.Since = words.Since(h.Since)
	}
	if service := words.Service(); service != "" {
		v.Holds = v.Title
		v.Title = sentence(service)
	}
	v.judge(s)
	for _, m := range s.Cluster.Members {
		v.Members = append(v.Members, newMember(s, m))
	}
	if q := s.Cluster.Quorum; s.Cluster.Pair != nil {
		v.Quorum = words.Pair()
	} else if q.Reachable != nil {
		v.Quorum = fmt.Sprintf("voters: %d reachable, %d needed", *q.Reachable, q.Needed)
	}
	if s.Failover != nil && s.Failover.State == control.FailoverNotReady {
		v.NotReady = "next failover: " + display.Plain(s.Failover.Text())
	} else if s.Failover != nil {
		v.Quorum = strings.TrimPrefix(v.Quorum+"; next failover: "+display.Plain(s.Failover.Text()), "; ")
		for _, note := range words.FailoverNotes() {
			v.Quorum += "; " + display.Plain(note)
		}
	}
	v.Lanes, v.Began = timeline(s)
	for _, c := range s.History[:min(len(s.History), shownChanges)] {
		v.Changes = append(v.Changes, change{display.Clock(c.Time, s.Time), name(c.From), name(c.To), c.Gap(), display.Plain(c.Reason)})
	}
	v.addDowntime(s)
	v.Story = explain.Story{Headline: plainAll(story.Headline), Advice: plainAll(story.Advice)}
	for _, row := range story.Noticed {
		v.Story.Noticed = append(v.Story.Noticed, plainAll(row))
	}
	state := control.Because(s.Node.State+" since "+words.Since(s.Node.Since), s.Unrepeated(s.Node.Reason))
	v.Host = plainRows(slices.Concat([]view.Row{{Name: "state", Text: state}}, words.Host(), words.Daemon()))
	for _, e := range slices.Backward(log[max(0, len(log)-shownEvents):]) {
		v.Events = append(v.Events, newEventRow(e, s.Time))
	}
	return v
}

// addDowntime adds the periods without service and their total. It leaves out the running time of one that lasts.
func (v *layout) addDowntime(s control.Status) {
	for _, d := range s.Downtime[:min(len(s.Downtime), shownChanges)] {
		shown := downtime{display.Clock(d.Time, s.Time), d.Text(), d.Kind(), display.Plain(d.Why()), "bad"}
		if d.Open {
			shown.Lasted = "still down"
		}
		if d.Planned == d.Lasted {
			shown.Mood = "warn"
		}
		v.Downtime = append(v.Downtime, shown)
	}
	if isDown(s) {
		v.Total = "down since " + display.Clock(s.Downtime[0].Time, s.Time) + "; `vipd history` has the running total"
	} else if s.Availability != nil {
		v.Total = s.Availability.DowntimeText(s.Time)
	}
}

// judge sets the mood of the page, and its warnings with their codes.
func (v *layout) judge(s control.Status) {
	v.Mood = view.VerdictOf(s).Mood()
	v.Warnings = nil
	for _, d := range s.AllDiagnostics() {
		w := warning{display.Plain(d.Labelled()), "warn"}
		if d.Severity == diag.Critical {
			w.Mood = "bad"
		}
		v.Warnings = append(v.Warnings, w)
	}
}

func newEventRow(e events.Event, now time.Time) eventRow {
	n := eventRow{When: display.Clock(e.Time, now), Text: display.Plain(e.Message)}
	switch e.Level {
	case "warn":
		n.Mood = "warn"
	case "error", "dpanic":
		n.Mood = "bad"
	}
	var details map[string]json.RawMessage
	_ = json.Unmarshal(e.Details, &details) // an event without details has an empty object
	var texts []string
	for _, name := range slices.Sorted(maps.Keys(details)) {
		if text := e.Detail(name); !slices.Contains([]string{"", "{}", "[]", "null"}, text) {
			texts = append(texts, display.Plain(name+": "+text))
		}
	}
	if text := []rune(strings.Join(texts, ", ")); len(text) > longDetails {
		n.Details = string(text[:longDetails]) + "…"
	} else {
		n.Details = string(text)
	}
	return n
}

func newMember(s control.Status, m control.Member) member {
	shown := member{Name: display.Plain(m.Name), Role: s.Role(m), Health: strings.ToLower(s.Health(m)), Why: display.Plain(s.Unrepeated(m.Why))}
	switch s.Health(m) {
	case "healthy":
		shown.Mood = "good"
	case "UNREACHABLE", "UNHEALTHY":
		shown.Mood = "bad"
	case "stopped", "?":
		shown.Mood = "warn"
	default:
		shown.Health = ""
	}
	facts := []string{display.Plain(m.Address)}
	if !m.Witness && m.Priority > 0 {
		facts = append(facts, fmt.Sprintf("priority %d", m.Priority))
	}
	if m.Version != "" {
		facts = append(facts, "version "+display.Plain(m.Version))
	}
	shown.Facts = strings.Join(facts, " · ")
	return shown
}

func still(s control.Status) view.View { return view.View{Status: s, Now: s.Time, Still: true} }

// sentence makes a heading of a clause. A host's name at its start keeps its case.
func sentence(clause string) string {
	if strings.HasPrefix(clause, "the ") || strings.HasPrefix(clause, "this host ") {
		clause = "T" + clause[1:]
	}
	return display.Plain(clause)
}

func plainRows(rows []view.Row) []view.Row {
	for i := range rows {
		rows[i].Text = display.Plain(rows[i].Text)
	}
	return rows
}

func zone(s control.Status) string { return display.Plain(s.Node.Name) + ", " + s.Time.Format("MST") }

func name(member string) string {
	if member == "" {
		return "nobody"
	}
	return display.Plain(member)
}

func plainAll(texts []string) (all []string) {
	for _, text := range texts {
		all = append(all, display.Plain(text))
	}
	return all
}
