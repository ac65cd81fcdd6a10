// Package hostreport defines what hosts verify for a failover, and the reports in which they tell each other.
// Package internal/daemon/readiness runs the verification and judges the reports. To verify something more, add a
// [Probe] in the daemon's newVerifier.
package hostreport

import (
	"net/netip"
	"time"

	"github.com/vipd/vipd/internal/diag"
)

// Message is the request and the response of an exchange. Its JSON form is part of the peer protocol.
type Message struct {
	Own Report `json:"own"`
	// Heard has the reports that the sender received directly, by member ID, for hosts that cannot reach each other.
	Heard map[string]Aged `json:"heard,omitempty"`
}

// Aged is a report and the time since it was received.
type Aged struct {
	Report Report        `json:"report"`
	Age    time.Duration `json:"age"`
}

// Report is what one host has verified.
type Report struct {
	Links    map[string]Link `json:"links,omitempty"` // by member ID; an untested link is missing
	Problems []Problem       `json:"problems,omitempty"`
	Groups   map[string]Part `json:"groups,omitempty"` // by name; "" is the default group
	// WriteTime is [Part.WriteTime] according to the last test write.
	WriteTime time.Duration `json:"write_time,omitempty"`
}

// Link is the result of trying to use another voter.
type Link struct {
	Failure string `json:"failure,omitempty"` // empty if it works
}

// Problem is something that a [Probe] has found.
type Problem struct {
	diag.Diagnostic
	Effect Effect   `json:"effect"`
	Groups []string `json:"groups,omitempty"` // those affected; empty means all
}

// Effect says what a problem would do to a failover. One from a later release counts as [Doubt].
type Effect string

// The effects. All but Doubt raise a warning on every host.
const (
	NoVote    Effect = "no_vote"    // the host could neither vote nor take over
	NoHold    Effect = "no_hold"    // it would vote, and leave the VIPs to another host
	NoService Effect = "no_service" // it would take over, and clients would not be served
	Doubt     Effect = "doubt"      // vipd cannot judge whether it would serve
)

// Certain reports whether a problem with this effect is known to impair a failover.
func (e Effect) Certain() bool { return e == NoVote || e == NoHold || e == NoService }

// Part holds facts about one group on one host. Most mean something only next to those of other hosts.
type Part struct {
	Store       *Link     `json:"store,omitempty"`        // to the witness in an object store; nil if untested
	DiskTrouble bool      `json:"disk_trouble,omitempty"` // real writes fail or hang
	Segments    []Segment `json:"segments,omitempty"`
	Settings    []string  `json:"settings,omitempty"`  // those of the keys below that are set here, and relay
	Exclusive   []string  `json:"exclusive,omitempty"` // names of the exclusive checks
	Probed      Evidence  `json:"probed,omitempty"`    // a load balancer probes this host
	Fencing     *Fencing  `json:"fencing,omitempty"`   // nil without a fence agent

	// DiskHangs says that a write hangs right now.
	DiskHangs bool `json:"disk_hangs,omitempty"`
	// WriteTime is how long the last writes of the log have taken, as [SlowWrite] returns it; 0 if there were none
	// lately.
	WriteTime time.Duration `json:"write_time,omitempty"`

	// Listing is the ID of the settings that must agree between the hosts, see package drift.
	Listing string `json:"listing,omitempty"`

	// Warnings are about the items of the key services on this host.
	Warnings []diag.Diagnostic `json:"warnings,omitempty"`
	// ByHand are those items that run on this host while it is unmanaged.
	ByHand []string `json:"by_hand,omitempty"`

	// PortTest is about the service's main port, and nil without a VIP. MorePorts are about its other ports.
	PortTest  *PortTest  `json:"port_test,omitempty"`
	MorePorts []PortTest `json:"more_ports,omitempty"`

	SelfCheck SelfCheck `json:"self_check,omitzero"`
	// FenceTurn is the silence after which this host of a pair may fence its peer, if it must wait for its turn; else
	// 0. Only the default group has it.
	FenceTurn time.Duration `json:"fence_turn,omitempty"`

	CloudTerm uint64 `json:"cloud_term,omitempty"` // the term of the last verification for the key cloud; 0 if that failed
}

// Keys in [Part.Settings].
const (
	ServicesKey = "services"
	CloudKey    = "cloud"
	FenceKey    = "hooks.fence" // also stands for the key fencing, which does the same
	WatchdogKey = "fencing.watchdog"
)

// Fencing says which other hosts a fence agent could switch off.
type Fencing struct {
	Devices  map[string]Link `json:"devices,omitempty"`  // by member name; an untested device is missing
	Missing  []string        `json:"missing,omitempty"`  // names of the members without a target
	Proceeds bool            `json:"proceeds,omitempty"` // the host takes over even if fencing fails
}

// Evidence is an observation that may be missing, which the empty value means.
type Evidence string

// The observations.
const (
	Yes Evidence = "yes"
	No  Evidence = "no"
)

// Segment is what a host knows about its attachment to the network of a VIP.
type Segment struct {
	VIP       string `json:"vip"`
	Interface string `json:"interface"`
	InSubnet  bool   `json:"in_subnet,omitempty"` // the interface has an address of its own in the VIP's subnet
	// Shared says whether a member answers for the VIP on that interface.
	Shared Evidence `json:"shared,omitempty"`
	// Proxied says that something else answers instead, as a cloud or a router may.
	Proxied bool `json:"proxied,omitempty"`
}

// SelfCheck is what a host sees on itself without trying a start. A finding with the effect [NoService] lowers the
// host's rank. What concerns the whole host is in the default group's [Part].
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
