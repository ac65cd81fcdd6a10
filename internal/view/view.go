package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/display"
)

// View words one status. Its texts may contain what other hosts have sent, so they are sanitized where they are shown.
type View struct {
	Status control.Status
	Now    time.Time // the status's time, in the reader's zone

	// Still leaves out running times, so that a text changes only when something has happened.
	Still bool
}

// longName is the length at which a headline cuts a host's name.
const longName = 24

// Holding says who holds the VIPs of one group.
func (v View) Holding() string {
	s := v.Status
	what := v.Addresses()
	switch {
	case s.Cluster.ID == "":
		return short(s.Node.Name) + " is in no cluster and does not hold " + what
	case s.Cluster.Removed:
		return short(s.Node.Name) + " was removed from its cluster and does not hold " + what
	case s.HolderUnknown():
		return "the holder of " + what + " is unknown"
	case s.Holder == nil && s.Stopped():
		return "the service is stopped, so no host holds " + what
	case s.Holder == nil:
		return "this host knows of no holder of " + what
	case s.Holder.Name == s.Node.Name:
		return short(s.Holder.Name) + " (this host) holds " + what
	}
	return short(s.Holder.Name) + " holds " + what
}

// Service says whether the service of one group is up. It is "" without a holder, or if vipd watches no service.
func (v View) Service() string {
	if h := v.Status.Holder; h != nil {
		switch {
		case h.Service != control.ServiceDown && unreachable(v.Status):
			return "clients cannot reach the service on " + short(h.Name)
		case h.Service == control.ServiceUp:
			return "the service is up on " + short(h.Name)
		case h.Service == control.ServiceStarting:
			return "the service is starting on " + short(h.Name)
		case h.Service == control.ServiceDown:
			return "the service is down"
		}
	}
	return ""
}

// unreachable reports whether clients get no answer in one group, although its holder may find the service healthy.
func unreachable(s control.Status) bool {
	codes := append(diag.Unserving(), diag.CodeVIPUnreachable, diag.CloudUnconfirmed)
	return s.Holder != nil && slices.ContainsFunc(s.Diagnostics, func(d diag.Diagnostic) bool {
		return d.Severity == diag.Critical && slices.Contains(codes, d.Code)
	})
}

// Unserved names the groups whose clients are not known to be served, with a clause for each cause, the worst first.
func (v View) Unserved() (clauses []string) {
	s := v.Status
	var stopped, cutOff []string
	for _, part := range s.Parts() {
		if part.Holder == nil && part.Stopped() {
			stopped = append(stopped, part.GroupName())
		} else if unreachable(part) && part.Holder.Service != control.ServiceDown {
			cutOff = append(cutOff, part.GroupName())
		}
	}
	add := func(format string, groups []string) {
		if len(groups) > 0 {
			clauses = append(clauses, fmt.Sprintf(format, strings.Join(groups, ", ")))
		}
	}
	add("this host knows of no holder of %s", s.Unheld())
	add("the service of %s is down", s.Down())
	add("clients cannot reach the service of %s", cutOff)
	add("the holder of %s is unknown", s.Unknown())
	add("the service of %s is stopped", stopped)
	return clauses
}

// Holder returns the entry of one group in a table of holders.
func (v View) Holder() (name string, mood Mood) {
	switch s := v.Status; {
	case s.Holder != nil && s.Holder.Service == control.ServiceDown, unreachable(s):
		return s.Holder.Name, Bad
	case s.Holder != nil:
		return s.Holder.Name, ""
	case s.HolderUnknown():
		return "unknown", Warn
	case s.Stopped():
		return "stopped", Warn
	}
	return "NOBODY", Bad
}

// Addresses returns the VIP or, if there are several, the first and the number of the others.
func (v View) Addresses() string {
	switch list := v.Status.Addresses(); {
	case len(list) > 1:
		return fmt.Sprintf("%s and %d more", control.Address(list[0]), len(list)-1)
	case len(list) == 1:
		return control.Address(list[0])
	case v.Status.NoAddress():
		return "the lease"
	}
	return "the VIP"
}

// Since returns the time t, and how long ago it was.
func (v View) Since(t time.Time) string {
	if t.IsZero() {
		return "an unknown time"
	}
	return display.Clock(t, v.Now) + v.running(" ("+display.Span(v.Now.Sub(t))+")")
}

// running returns a text that changes with the time alone, unless the view is still.
func (v View) running(text string) string {
	if v.Still {
		return ""
	}
	return text
}

func short(name string) string {
	if letters := []rune(name); len(letters) > longName {
		return string(letters[:longName-1]) + "…"
	}
	return name
}
