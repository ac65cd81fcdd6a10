package control

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/diag"
)

// The values of [Failover.State].
const (
	FailoverReady    = "ready"
	FailoverNotReady = "not_ready"
	FailoverUnknown  = "unknown" // vipd cannot judge, which is no fault
)

// Failover says whether clients would be served again if the holder failed now.
type Failover struct {
	State     string       `json:"state"`     // one of the Failover constants
	Successor string       `json:"successor"` // the name of the member that would take over; "" if none would
	Reasons   []Diagnostic `json:"reasons"`   // why the state is not ready
	// Condition says, in a pair, on what the takeover from a silent holder depends.
	Condition string `json:"condition,omitempty"`
	// LastRun and Waits qualify the state ready. LastRun is nil if the successor's last run is not known.
	LastRun *LastRun       `json:"last_run,omitempty"`
	Waits   []FailoverWait `json:"waits,omitempty"`
	// UntestedPort is the service's port if firewalls keep the hosts from testing the port on each other, as a firewall
	// does that admits only clients.
	UntestedPort uint16 `json:"untested_port,omitempty"`
	// NoPort says that the holder knows no TCP port of the service, so that the hosts only ping the VIP.
	NoPort bool `json:"no_port,omitempty"`
}

// Word returns the state for people.
func (f Failover) Word() string {
	if f.State == FailoverNotReady {
		return "NOT READY"
	}
	return f.State
}

// Text returns the state and its reasons as one line.
func (f Failover) Text() string {
	if f.State == FailoverReady {
		return strings.TrimSpace("ready, " + f.Successor + " would take over " + f.Condition)
	}
	var causes, reasons []string
	for _, d := range f.Reasons {
		text := diag.WithoutHints(d.Text) // the warnings have them
		cause := strings.TrimPrefix(text, d.Subject+": ")
		if i := slices.Index(causes, cause); i >= 0 && cause != text {
			reasons[i] = strings.TrimSuffix(reasons[i], ": "+cause) + ", " + text
		} else {
			causes = append(causes, cause)
			reasons = append(reasons, text)
		}
	}
	return Because(f.Word(), strings.Join(reasons, "; "))
}

// failoverFindings says why a failover would not work, for a status in which nothing else needs attention. Without an
// answer from the leader, this host knows too little about the other members.
func (s Status) failoverFindings() (found []Diagnostic) {
	if f := s.Failover; f != nil && f.State == FailoverNotReady && s.Cluster.Quorum.Reachable != nil {
		for _, reason := range f.Reasons {
			found = append(found, diag.FailoverNotReady(reason))
		}
	}
	return found
}

func failoverReady(s Scrape) []sample {
	if s.Failover == nil || s.Failover.State == FailoverUnknown {
		return nil
	}
	return is(s.Failover.State == FailoverReady)
}

// PortTest lists TCP ports on this host's node IP or on VIPs. Any other address is a usage error ([CodeUsage]).
type PortTest struct {
	Targets []netip.AddrPort `json:"targets"`
}

// MaxPortTargets is the greatest length of [PortTest.Targets].
const MaxPortTargets = 64

func (t PortTest) check() error {
	if len(t.Targets) == 0 || len(t.Targets) > MaxPortTargets {
		return UsageError("", "targets takes 1 to %d entries of the form IP:PORT", MaxPortTargets)
	}
	return nil
}

// PortResult is what one member has found.
type PortResult struct {
	Member   string   `json:"member"`
	Outcomes []string `json:"outcomes"` // by target: "connected", "refused", "dropped", or "" if there was no attempt
	Error    string   `json:"error"`    // why the member made no attempts
}

// Beyond its state, a ready failover says how far it is proven, and how long it may take. Both are
// information, and raise no warning.

// LastRun says when a successor last had the VIPs with its service up, by the history of the cluster. Exactly one field
// is set.
type LastRun struct {
	Ended time.Time `json:"ended,omitzero"` // when the successor's last run ended
	Never bool      `json:"never,omitempty"`
	// NotSince is the beginning of a history that has no run of the successor, and does not reach back to the first
	// holder.
	NotSince time.Time `json:"not_since,omitzero"`
}

// The values of [FailoverWait.Cause].
const (
	WaitFenceTurn = "fence_turn" // in a pair, the successor may fence a silent holder only in its turn
	WaitWatchdog  = "watchdog"   // a silent holder counts as stopped only once its watchdog has expired
	WaitStop      = "stop"       // a holder that still runs stops the service first, which was slow the last time
)

// FailoverWait is a time that some failovers would take, beyond detect and the start of the service.
type FailoverWait struct {
	Cause string `json:"cause"` // one of the Wait constants
	Time  Millis `json:"time_ms"`
}
