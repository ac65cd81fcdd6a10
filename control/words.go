package control

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
)

// Role returns what a member is in the cluster, in a word for people.
func (s Status) Role(m Member) string {
	switch {
	case s.Holder != nil && s.Holder.Name == m.Name:
		return "holder"
	case m.Witness:
		return "witness"
	case m.Paused:
		return "paused"
	case m.Leader:
		return "leader"
	case m.Voter:
		return "voter"
	default:
		return "no vote"
	}
}

// Health returns the health that a member last reported, or that the member is silent, in a word for
// people. What is bad is in capitals. The result is "-" for a member that can't hold anyway.
func (s Status) Health(m Member) string {
	switch {
	case m.Stopped:
		return "stopped"
	case m.Store != "":
		return s.witnessHealth()
	case m.Contact != nil && *m.Contact > s.Cluster.Detect:
		return "UNREACHABLE"
	case m.Contact == nil && !m.Self:
		return "?"
	case m.Witness, m.Paused:
		return "-"
	case m.Healthy, m.Excluded:
		return "healthy"
	}
	return "UNHEALTHY"
}

// Unrepeated returns text for a screen that also shows the warnings. A member's reason that a warning already
// states is replaced by a reference to it.
func (s Status) Unrepeated(text string) string {
	reasons := []string{s.Node.Reason}
	for _, m := range s.Cluster.Members {
		reasons = append(reasons, m.Reason)
	}
	slices.SortFunc(reasons, func(a, b string) int { return len(b) - len(a) }) // one may contain another
	for _, reason := range reasons {
		if strings.Contains(reason, ": ") && s.warns(reason) { // a word such as "paused" is shorter than the reference
			text = strings.ReplaceAll(text, reason, "see the warning above")
		}
	}
	return text
}

// CheckReason returns why a check of this host fails, or "" if a warning already says so.
func (s Status) CheckReason(c Check) string {
	if s.warns(c.Name + ": " + c.Reason) {
		return ""
	}
	return c.Reason
}

// Addresses returns the floating addresses of the holder. While no holder is known, they are those in the file of this
// host or, if this host only votes, of another member.
func (s Status) Addresses() []string {
	if s.Holder != nil && len(s.Holder.Addresses) > 0 {
		return s.Holder.Addresses
	}
	list := s.VIP.Addresses
	for _, m := range s.Cluster.Members {
		if len(list) == 0 {
			list = m.Addresses
		}
	}
	return list
}

// ClockStopped occurs in [Change.Lost] if the previous holder was paused together with its clock.
const ClockStopped = "its clock stood still"

// Gap says for how long nobody held before the change, and how well that is known; "" for the first
// holder.
func (c Change) Gap() string {
	switch {
	case c.From == "":
		return ""
	case c.Measured == "":
		return "unknown"
	case c.Measured == "exact":
		return Span(c.Unheld.Duration())
	}
	return c.Measured + " " + Span(c.Unheld.Duration())
}

// Text says for how much of the time somebody held.
func (a Availability) Text(now time.Time) string {
	text := fmt.Sprintf("held for %s %% of %s", a.Percent(), Span(a.Until.Sub(a.Since)))
	if away := now.Sub(a.Until); away > time.Second {
		text += fmt.Sprintf(", without the last %s, in which no holder is known here", Span(away))
	}
	return text
}

// Clock returns t in the zone of now: the time of day, and the date if t is on another day.
func Clock(t, now time.Time) string {
	t = t.In(now.Location())
	switch {
	case t.IsZero():
		return "an unknown time"
	case t.Format(time.DateOnly) == now.Format(time.DateOnly):
		return t.Format(time.TimeOnly)
	}
	return t.Format("2006-01-02 15:04")
}

// Plain makes text harmless for a terminal and a browser: every space becomes a blank, and every other
// character that can't be printed a question mark. Among those are the ones that turn a text around.
func Plain(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case !unicode.IsPrint(r):
			return '?'
		}
		return r
	}, text)
}

// Address returns an address without the prefix length of a single address (/32 or /128).
func Address(address string) string {
	if strings.Contains(address, ":") {
		return strings.TrimSuffix(address, "/128")
	}
	return strings.TrimSuffix(address, "/32")
}
