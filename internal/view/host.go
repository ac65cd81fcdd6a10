package view

import (
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

// WitnessRole says what a witness does.
const WitnessRole = "votes, and never holds the VIP"

// Row is a fact about the responding host.
type Row struct {
	Name, Text string
	Mood       Mood
}

// Host returns the facts about the responding host in one group.
func (v View) Host() []Row {
	s := v.Status
	if s.Node.Witness {
		return []Row{{Name: "witness", Text: WitnessRole}}
	}
	rows := append([]Row{v.lease(), v.gate()}, v.bound()...)
	for _, r := range s.VIP.Routes {
		rows = append(rows, Row{Name: "route", Text: r.String()})
	}
	for _, r := range s.VIP.Rules {
		rows = append(rows, Row{Name: "rule", Text: r.String()})
	}
	if s.Holder != nil && s.Holder.Cloud != "" {
		rows = append(rows, cloud(*s.Holder))
	}
	if s.Probe.Listen != "" {
		rows = append(rows, v.probe())
	}
	if b := s.Node.Backoff; b != nil {
		rows = append(rows, Row{"back-off", b.Text(v.Now), Warn})
	}
	for _, u := range s.Services {
		row := Row{Name: "service", Text: u.Name + ": " + u.Text(v.Now)}
		if u.Running() {
			row.Mood = Good
		} else if u.Failed() {
			row.Mood = Bad
		}
		rows = append(rows, row)
	}
	if len(s.Checks)+len(s.Services) == 0 {
		rows = append(rows, Row{Name: "check", Text: "none"})
	}
	for _, c := range s.Checks {
		text, mood := v.check(c)
		rows = append(rows, Row{"check", c.Name + ": " + text, mood})
	}
	if s.Hooks.Configured || len(s.Services) == 0 {
		rows = append(rows, v.notify())
	}
	return rows
}

// Daemon returns the facts about the responding host that all groups share. 16 digits of a fingerprint are enough to
// compare two CAs.
func (v View) Daemon() (rows []Row) {
	if t := v.Status.Trust; t.Authority != "" {
		text := fmt.Sprintf("CA %.16s, certificate until %s", t.Authority, t.Ends.In(v.Now.Location()).Format(time.DateOnly))
		if t.Rotating {
			text += "; the CA is being replaced"
		}
		rows = append(rows, Row{Name: "trust", Text: text})
	}
	n := v.Status.Node
	return append(rows, Row{Name: "daemon", Text: "version " + n.Version + v.running(", up for "+display.Span(n.Uptime.Duration())) + ", id " + n.ID})
}

func (v View) lease() Row {
	l := v.Status.Lease
	if !l.Held {
		return Row{Name: "lease", Text: "not held"}
	}
	left := fmt.Sprintf(", %s of %s left", display.Span(l.Remaining.Duration()), display.Span(l.Length.Duration()))
	return Row{Name: "lease", Text: fmt.Sprintf("held in term %d", l.Term) + v.running(left)}
}

func (v View) gate() Row {
	switch g := v.Status.Gate; {
	case !g.Armed:
		return Row{"gate", control.Because("NOT ARMED", g.Error), Bad}
	case v.Status.VIP.NoAddress:
		return Row{Name: "gate", Text: "none, since the group has no VIP"}
	case g.Open:
		return Row{Name: "gate", Text: "armed, open" + v.running(" for "+display.Span(g.Remaining.Duration()))}
	}
	return Row{Name: "gate", Text: "armed, closed"}
}

func (v View) bound() (rows []Row) {
	vip := v.Status.VIP
	state := "not bound"
	if vip.Bound {
		state = "bound to " + vip.Interface
	}
	if vip.RelaysTo != "" {
		state += ", relayed to " + vip.RelaysTo
	}
	for _, a := range vip.Addresses {
		rows = append(rows, Row{Name: "address", Text: control.Address(a) + " " + state})
	}
	return rows
}

// cloud says where the cloud provider's address points.
func cloud(h control.Holder) Row {
	switch h.Cloud {
	case control.CloudPending:
		return Row{"cloud", "NOT CONFIRMED for " + h.Name, Bad}
	case control.CloudUnknown:
		return Row{"cloud", "pointed at " + h.Name + " when the provider last answered", Warn}
	}
	return Row{Name: "cloud", Text: "points at " + h.Name}
}

// probe describes the response to load balancers, and the most recent prober.
func (v View) probe() Row {
	p := v.Status.Probe
	last := "no probe yet"
	if len(p.Probers) > 0 {
		last = p.Probers[0].Address + " probed " + display.Span(v.Now.Sub(p.Probers[0].Last)) + " ago"
		if v.Still { // several probers take turns
			last = "probed"
		}
	}
	return Row{Name: "probe", Text: fmt.Sprintf("%s; %s on %s", p.Answer, last, p.Listen)}
}

func (v View) check(c control.Check) (string, Mood) {
	why := v.Status.CheckReason(c)
	if output := strings.TrimSpace(c.Output); output != "" && !v.Still {
		why = strings.TrimPrefix(why+": ", ": ") + output
	}
	switch {
	case c.State == control.CheckStandby:
		return "runs on the holder only", ""
	case c.State == control.CheckStarting:
		return control.Because("waiting for the service to start", why), Warn
	case !c.Known:
		return "has not run yet", ""
	case c.Exclusive && !c.Healthy:
		return control.Because("exclusive, and does not pass here", why), ""
	}
	text := "healthy since " + v.Since(c.Since)
	mood := Good
	if !c.Healthy {
		text = "UNHEALTHY since " + v.Since(c.Since)
		mood = Bad
	}
	last := fmt.Sprintf(", ran %s ago, took %s", display.Span(v.Now.Sub(c.LastRun)), display.Span(c.Took.Duration()))
	switch c.Failures {
	case 0:
		return text + v.running(last), mood
	case 1:
		last = ", failed 1 time in a row" + last
	default:
		last = fmt.Sprintf(", failed %d times in a row%s", c.Failures, last)
	}
	return control.Because(text+v.running(last), why), mood
}

func (v View) notify() Row {
	h := v.Status.Hooks
	last := h.LastState + " at " + display.Clock(h.Last, v.Now)
	switch {
	case !h.Configured:
		return Row{Name: "notify", Text: "none"}
	case h.Running != "":
		return Row{Name: "notify", Text: h.Running + " is running since " + v.Since(h.Last)}
	case h.Last.IsZero():
		return Row{Name: "notify", Text: "has not run yet"}
	case h.LastError != "":
		return Row{"notify", control.Because(last+" FAILED", h.LastError), Bad}
	}
	return Row{Name: "notify", Text: last + ", took " + display.Span(h.LastTook.Duration())}
}
