package control

import (
	"strings"
	"time"

	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/services"
)

// Unit is the state of one unit of the key services on this host.
type Unit struct {
	Name string `json:"name"`
	// Agent is PROVIDER:TYPE if the item is an OCF resource.
	Agent string `json:"agent,omitempty"`
	// State is running, starting, restarting, stopping, stopped, failed or unknown.
	State  string    `json:"state"`
	Since  time.Time `json:"since,omitzero"` // when vipd first saw that state
	Reason string    `json:"reason"`         // why it has failed or restarts
}

// Failed reports whether the unit should run and does not, or cannot run at all.
func (u Unit) Failed() bool { return u.State == services.StateFailed }

// Running reports whether the unit is active.
func (u Unit) Running() bool { return u.State == services.StateRunning }

// Text describes the state in a few words, with the time in the zone of now.
func (u Unit) Text(now time.Time) string {
	text := u.State
	if u.Failed() {
		text = strings.ToUpper(text)
	}
	if u.State != services.StateStopped && !u.Since.IsZero() {
		text += " since " + display.Clock(u.Since, now)
	}
	if u.Reason == u.State {
		return text
	}
	return Because(text, u.Reason)
}

func unitsRunning(s Scrape) (found []sample) {
	for _, u := range s.Services {
		if u.State != services.StateUnknown {
			found = append(found, one(number(u.Running()), "unit", u.Name)...)
		}
	}
	return found
}
