package hostreport

import (
	"net/netip"

	"github.com/vipd/vipd/internal/diag"
)

// SelfCheck is what a host sees on itself without trying a start. It is only reported: unlike [Report.Problems], it
// does not change how the election ranks the host. What concerns the whole host is in the default group's [Part].
type SelfCheck struct {
	// Findings have the effect [NoService], [Doubt] or [Notice], and name the groups that they concern.
	Findings []Problem `json:"findings,omitempty"`
	// Binds are the addresses on which the group's units listen on its holder.
	Binds []Bind `json:"binds,omitempty"`
	// DropsRouted says, by group, whether rp_filter drops what clients behind a router send to a VIP.
	DropsRouted map[string]Evidence `json:"drops_routed,omitempty"`
}

// Notice is the effect of a finding that deserves a warning, and leaves the next failover as it is.
const Notice Effect = "notice"

// Bind is a TCP address on which a unit listens.
type Bind struct {
	Unit   string         `json:"unit"`
	At     netip.AddrPort `json:"at"`
	V6Only bool           `json:"v6_only,omitempty"`
}

// Add merges what another part of the daemon has seen into s.
func (s *SelfCheck) Add(more SelfCheck) {
	s.Findings = append(s.Findings, more.Findings...)
	s.Binds = append(s.Binds, more.Binds...)
	if more.DropsRouted != nil {
		s.DropsRouted = more.DropsRouted
	}
}

// Notice adds a finding about the whole host, with the effect [Notice].
func (s *SelfCheck) Notice(d diag.Diagnostic) {
	s.Findings = append(s.Findings, Problem{Diagnostic: d, Effect: Notice, Groups: []string{""}})
}
