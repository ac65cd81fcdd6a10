package control

import (
	"fmt"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/display"
)

// The values of [Holder.Service].
const (
	ServiceStarting = "starting" // the MASTER hook has ended, and not every holder check has passed yet
	ServiceUp       = "up"       // the holder checks pass
	ServiceDown     = "down"     // the service has failed on the holder, and has not been up there since
)

// The values of [Check.When].
const (
	WhenAlways = "always"
	WhenHolder = "holder"
)

// The values of [Check.State].
const (
	CheckRunning  = "running"
	CheckStarting = "starting" // a holder check waits for its first success
	CheckStandby  = "standby"  // a holder check does not run, because this host does not run the service
)

// Backoff is the period in which a host does not take over, after it has failed
// to hold the VIPs or to run the service.
type Backoff struct {
	Reason   string    `json:"reason"`
	Until    time.Time `json:"until"`
	Failures int       `json:"failures"` // in a row; each doubles the back-off
}

// Text describes the back-off in one line, with the time in the zone of now.
func (b Backoff) Text(now time.Time) string {
	text := "until " + display.Clock(b.Until, now)
	if b.Until.Before(now) { // the service still fails, and waits for a switchover or a restart
		text = "until the next attempt"
	}
	if b.Failures > 1 {
		text += fmt.Sprintf(", after %d failures in a row", b.Failures)
	}
	return Because(text, b.Reason)
}

// Down returns the names of the groups whose service is down on their holder.
func (s Status) Down() []string {
	var names []string
	for _, part := range s.Parts() {
		if part.Holder != nil && part.Holder.Service == ServiceDown {
			names = append(names, part.GroupName())
		}
	}
	return names
}

// serviceFindings says that the holder checks do not pass on the holder.
func (h Holder) serviceFindings() []Diagnostic {
	switch h.Service {
	case ServiceDown:
		return []Diagnostic{diag.ServiceDown(h.Name)}
	case ServiceStarting:
		return []Diagnostic{diag.ServiceUnchecked(h.Name)}
	}
	return nil
}

func serviceUp(s Scrape) []sample {
	if h := s.Holder; h != nil && h.Name == s.Node.Name && (h.Service != "" || h.Waiting) {
		return is(h.Service == ServiceUp && !diag.Has(s.Diagnostics, diag.Unserving()...))
	}
	return nil
}

func backoffLeft(s Scrape) []sample {
	if s.Node.Backoff == nil {
		return one(0)
	}
	return one(max(0, s.Node.Backoff.Until.Sub(s.Time)).Seconds())
}
