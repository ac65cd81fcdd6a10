package page

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/control/explain"
	"github.com/vipd/vipd/events"
	"github.com/vipd/vipd/internal/diag"
)

// view is the template's data. Apart from the timeline it contains no running
// time, so the page changes only when something has happened.
type view struct {
	Title    string
	Mood     string // CSS class: good, warn or bad
	Since    string
	Holds    string // who holds, if the title is about the service
	Warnings []warning
	Groups   []group // empty on the page of one group
	Part     bool    // this is the page of one of several groups
	Members  []member
	Quorum   string
	Lanes    []lane
	Began    string // when the timeline begins
	Changes  []change
	Held     string // the availability
	Down     string // the service's downtime, if it has failed
	Outages  []outage
	Story    explain.Story // of the last change
	Host     []entry
	Events   []eventRow
	Zone     string
}

type member struct {
	Name, Role, Health, Mood string
	Facts                    string
	Why                      string
}

type warning struct{ Text, Mood string }

type outage struct{ When, Host, Lasted, Reason string }

type change struct{ When, From, To, Gap, Reason string }

// eventRow is an event of the responding host.
type eventRow struct{ When, Text, Details, Mood string }

// entry is a fact about the responding host.
type entry struct{ Name, Text, Mood string }

// How much the page lists. `vipd history` and `vipd events` have the rest.
const (
	shownChanges = 10
	shownEvents  = 15
	longDetails  = 300 // characters of an event
)

func newView(s control.Status, log []events.Event, story explain.Story) view {
	if s.Grouped() {
		return overview(s, log)
	}
	v := view{Title: "No known holder of " + addresses(s), Zone: zone(s)}
	if h := s.Holder; h != nil {
		v.Title, v.Since = control.Plain(h.Name)+" holds "+addresses(s), control.Clock(h.Since, s.Time)
	} else if s.HolderUnknown() {
		v.Title = "The holder of " + addresses(s) + " is unknown"
	}
	if title := serviceTitle(s); title != "" {
		v.Title, v.Holds = title, v.Title
	}
	v.Mood, v.Warnings = verdict(s)
	for _, m := range s.Cluster.Members {
		v.Members = append(v.Members, newMember(s, m))
	}
	if q := s.Cluster.Quorum; q.Reachable != nil {
		v.Quorum = fmt.Sprintf("voters: %d reachable, %d needed", *q.Reachable, q.Needed)
	}
	if s.Failover != nil {
		v.Quorum = strings.TrimPrefix(v.Quorum+"; next failover: "+control.Plain(s.Failover.Text()), "; ")
	}
	v.Lanes, v.Began = timeline(s)
	for _, c := range s.History[:min(len(s.History), shownChanges)] {
		v.Changes = append(v.Changes, change{control.Clock(c.Time, s.Time), name(c.From), name(c.To), c.Gap(), control.Plain(c.Reason)})
	}
	if s.Availability != nil && s.Holder != nil {
		v.Held = s.Availability.Text(s.Time)
	}
	v.addOutages(s)
	v.Story = explain.Story{Headline: plainAll(story.Headline), Advice: plainAll(story.Advice)}
	for _, row := range story.Noticed {
		v.Story.Noticed = append(v.Story.Noticed, plainAll(row))
	}
	v.Host = host(s)
	for _, e := range slices.Backward(log[max(0, len(log)-shownEvents):]) {
		v.Events = append(v.Events, newEventRow(e, s.Time))
	}
	return v
}

// serviceTitle says whether the service is up; "" if vipd does not watch one.
func serviceTitle(s control.Status) string {
	if s.Holder == nil {
		return map[bool]string{true: "The service is stopped by an operator"}[s.Stopped()]
	}
	on := " on " + control.Plain(s.Holder.Name)
	return map[string]string{
		control.ServiceUp: "The service is up" + on, control.ServiceStarting: "The service is starting" + on, control.ServiceDown: "The service is down",
	}[s.Holder.Service]
}

// addOutages adds the failures of the service. It leaves out the running time of one that lasts.
func (v *view) addOutages(s control.Status) {
	for _, o := range s.Outages[:min(len(s.Outages), shownChanges)] {
		shown := outage{control.Clock(o.Time, s.Time), name(o.Host), o.Text(), control.Plain(diag.WithoutHints(o.Reason))}
		if o.Open {
			shown.Lasted = "still down"
		}
		v.Outages = append(v.Outages, shown)
	}
	if len(s.Outages) > 0 && !s.Outages[0].Open && s.Availability != nil {
		v.Down = s.Availability.ServiceText()
	}
}

// verdict returns the mood of the page, and its warnings with their codes.
func verdict(s control.Status) (mood string, warnings []warning) {
	for _, d := range s.AllDiagnostics() {
		w := warning{control.Plain(d.Labelled()), "warn"}
		if d.Severity == diag.Critical {
			w.Mood = "bad"
		}
		warnings = append(warnings, w)
	}
	switch {
	case s.Critical():
		return "bad", warnings
	case len(warnings) > 0:
		return "warn", warnings
	}
	return "good", nil
}

func newEventRow(e events.Event, now time.Time) eventRow {
	n := eventRow{When: control.Clock(e.Time, now), Text: control.Plain(e.Message)}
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
			texts = append(texts, control.Plain(name+": "+text))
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
	shown := member{Name: control.Plain(m.Name), Role: s.Role(m), Health: strings.ToLower(s.Health(m)), Why: control.Plain(s.Unrepeated(m.Why))}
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
	facts := []string{control.Plain(m.Address)}
	if !m.Witness && m.Priority > 0 {
		facts = append(facts, fmt.Sprintf("priority %d", m.Priority))
	}
	if m.Version != "" {
		facts = append(facts, "version "+control.Plain(m.Version))
	}
	shown.Facts = strings.Join(facts, " · ")
	return shown
}

// host returns the facts about the responding host.
func host(s control.Status) []entry {
	n, gate := s.Node, entry{"gate", "closed", ""}
	switch {
	case !s.Gate.Armed:
		gate.Text, gate.Mood = control.Because("NOT ARMED", control.Plain(s.Gate.Error)), "bad"
	case s.VIP.NoAddress:
		gate.Text = "none, since the group has no VIP"
	case s.Gate.Open:
		gate.Text = "open"
	}
	entries := []entry{{"state", control.Because(n.State+" since "+control.Clock(n.Since, s.Time), control.Plain(s.Unrepeated(n.Reason))), ""}}
	if !n.Witness {
		entries = append(entries, gate)
	}
	for _, r := range s.VIP.Routes {
		entries = append(entries, entry{"route", control.Plain(r.String()), ""})
	}
	for _, r := range s.VIP.Rules {
		entries = append(entries, entry{"rule", control.Plain(r.String()), ""})
	}
	if n.Backoff != nil {
		entries = append(entries, entry{"back-off", control.Plain(n.Backoff.Text(s.Time)), "warn"})
	}
	for _, u := range s.Services {
		e := entry{"service " + control.Plain(u.Name), control.Plain(u.Text(s.Time)), ""}
		if u.Running() {
			e.Mood = "good"
		} else if u.Failed() {
			e.Mood = "bad"
		}
		entries = append(entries, e)
	}
	for _, c := range s.Checks {
		e := entry{"check " + control.Plain(c.Name), "healthy since " + control.Clock(c.Since, s.Time), "good"}
		switch {
		case c.State == control.CheckStandby:
			e.Text, e.Mood = "runs on the holder only", ""
		case c.State == control.CheckStarting:
			e.Text, e.Mood = control.Because("waiting for the service to start", control.Plain(c.Reason)), "warn"
		case !c.Known:
			e.Text, e.Mood = "has not run yet", ""
		case c.Exclusive && !c.Healthy:
			e.Text, e.Mood = control.Because("exclusive, and does not pass here", control.Plain(c.Reason)), ""
		case !c.Healthy:
			e.Text, e.Mood = control.Because("unhealthy since "+control.Clock(c.Since, s.Time), control.Plain(s.CheckReason(c))), "bad"
		}
		entries = append(entries, e)
	}
	if h := s.Hooks; h.Configured && !h.Last.IsZero() {
		e := entry{"notify script", fmt.Sprintf("%s at %s, took %s", h.LastState, control.Clock(h.Last, s.Time), control.Span(h.LastTook.Duration())), ""}
		switch {
		case h.Running != "":
			e.Text = fmt.Sprintf("%s running since %s", h.Running, control.Clock(h.Last, s.Time))
		case h.LastError != "":
			e.Text, e.Mood = control.Because(fmt.Sprintf("%s at %s failed", h.LastState, control.Clock(h.Last, s.Time)), control.Plain(h.LastError)), "bad"
		}
		entries = append(entries, e)
	}
	if !s.Trust.Ends.IsZero() {
		entries = append(entries, entry{"certificate", "until " + s.Trust.Ends.In(s.Time.Location()).Format(time.DateOnly), ""})
	}
	return append(entries, entry{"version", control.Plain(n.Version), ""})
}

func addresses(s control.Status) string {
	list := s.Addresses()
	if len(list) == 0 && s.NoAddress() {
		return "the lease"
	}
	if len(list) == 0 {
		return "the VIP"
	}
	var short []string
	for _, a := range list {
		short = append(short, control.Plain(control.Address(a)))
	}
	return strings.Join(short, ", ")
}

func zone(s control.Status) string { return control.Plain(s.Node.Name) + ", " + s.Time.Format("MST") }

func name(member string) string {
	if member == "" {
		return "nobody"
	}
	return control.Plain(member)
}

func plainAll(texts []string) (all []string) {
	for _, text := range texts {
		all = append(all, control.Plain(text))
	}
	return all
}
