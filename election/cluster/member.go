package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/election/raftio"
)

// Member is the replicated record of one host.
type Member struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Address string `json:"address"`
	Version string `json:"version"`
	Able    bool   `json:"able"` // eligible to hold the VIPs
	Healthy bool   `json:"healthy"`
	Reason  string `json:"reason,omitempty"` // why the member is not healthy

	Priority int `json:"priority,omitempty"` // see EffectivePriority
	// Priority without the check weights; 0 if unknown.
	Base    int     `json:"base_priority,omitempty"`
	Preempt bool    `json:"preempt,omitempty"` // takes over from a holder of lower priority
	Witness bool    `json:"witness,omitempty"` // votes but never holds
	Paused  bool    `json:"paused,omitempty"`  // an operator has excluded the member from holding
	Stopped bool    `json:"stopped,omitempty"` // the daemon shut down gracefully and has not restarted
	Checks  []Check `json:"checks,omitempty"`

	// The VIPs that the member would bind, sorted, with prefix lengths; empty if
	// it does not report them.
	Addresses []string `json:"addresses,omitempty"`

	// The error of the member's last hook, if that hook failed to stop the
	// service.
	StopFailure string `json:"stop_failure,omitempty"`

	// How long the member keeps its VIPs and service while it tries to regain a
	// lost lease.
	Grace time.Duration `json:"grace,omitempty"`

	Authority string `json:"authority,omitempty"` // fingerprint of the CA that signed the member's certificate

	Cloud Cloud `json:"cloud,omitzero"` // zero if the member does not poll for scheduled events

	Reach Reach `json:"reach,omitzero"`

	// Only in the default group's log: the names of the groups that the member
	// configures. A member sends an empty list rather than null, with which a peer may make no claims.
	Groups []string `json:"groups"`

	// NoAddress says that the member has the group without an address, which an empty Addresses does not.
	NoAddress bool `json:"no_address,omitempty"`
	// Excluded says that no fault keeps the member from holding, but an exclusive check, an operator or a shutdown; see
	// [MemberStatus.ObstacleKind].
	Excluded bool `json:"excluded,omitempty"`

	// Unmanaged says that an operator may run the service there by hand.
	Unmanaged bool `json:"unmanaged,omitempty"`

	// ServiceFailed says that the service failed when the member last held, and that nothing has shown a repair since.
	ServiceFailed bool `json:"service_failed,omitempty"`
	// Repaired is the term in which that has last ended. The member's tenures until then cause no hold-down.
	Repaired uint64 `json:"repaired,omitempty"`
	// SlowHook is the role of a notify hook that has been running for long, and that a start of the service
	// would have to wait for; empty if there is none.
	SlowHook string `json:"slow_hook,omitempty"`
	// RetryAt is the Unix time, by the member's clock, at which the back-off ends that makes it unhealthy; 0 if none does.
	RetryAt int64 `json:"retry_at,omitempty"`

	// NoService says why clients would not be served if the member took over, although it is healthy; empty if it knows of
	// no reason.
	NoService string `json:"no_service,omitempty"`

	// Successor is the ID of the member that this holder prefers among equal candidates, to spread the groups.
	Successor string `json:"successor,omitempty"`
	// ColdStart says that this leader was elected after all hosts were down, and that the groups are not spread yet.
	ColdStart bool `json:"cold_start,omitempty"`
}

// Check is the result of one check of a member.
type Check struct {
	Name    string `json:"name"`
	Healthy bool   `json:"healthy"`
	// If 0, a failure makes the member unhealthy. Otherwise the weight adjusts
	// the priority, see [Priority].
	Weight int    `json:"weight,omitempty"`
	Reason string `json:"reason,omitempty"` // why the check fails
	Holder bool   `json:"holder,omitempty"` // the check runs only on the holder
}

// Beside evaluates m as a successor of holder. It returns m, marked unhealthy
// if it would bind different VIPs.
func (m Member) Beside(holder Member) Member {
	own := m.binds()
	held := holder.binds()
	if own != "" && held != "" && own != held {
		m.Healthy = false
		m.Excluded = false
		m.Reason = fmt.Sprintf("it would bind %s, and %s binds %s: vip.addresses differ in their files",
			own, holder.Name, held)
	}
	return m
}

// binds lists the member's addresses for a message; "" if they are not known.
func (m Member) binds() string {
	if m.NoAddress {
		return "no address"
	}
	return strings.Join(m.Addresses, ", ")
}

// Compare orders members by suitability as holder, best first: by health, then
// by known risks to the service, then priority, then name.
func Compare(a, b Member) int { return Member{}.CompareSuccessors(a, b) }

// CompareSuccessors is [Compare] for the successors of m, whose choice comes before the name.
func (m Member) CompareSuccessors(a, b Member) int {
	chosen := func(c Member) int {
		if m.Successor != "" && c.ID == m.Successor {
			return 1
		}
		return 0
	}
	return cmp.Or(b.condition()-a.condition(), a.risk()-b.risk(), b.EffectivePriority()-a.EffectivePriority(), chosen(b)-chosen(a), CompareNames(a.Name, b.Name))
}

// condition ranks a member's health: 2 healthy, 1 unhealthy but eligible, 0
// ineligible.
func (m Member) condition() int {
	switch {
	case m.Healthy:
		return 2
	case m.Able:
		return 1
	}
	return 0
}

// Outranks reports whether m should replace a healthy holder. A pending cloud
// interruption of the holder is ignored, because such a holder hands over on
// its own.
func (m Member) Outranks(holder Member) bool {
	holder.Cloud.Interrupts = false
	return m.Healthy && m.EffectivePriority() > holder.EffectivePriority()
}

// Ranks explains to an operator that m outranks holder.
func Ranks(m, holder Member) string {
	return fmt.Sprintf("%s has priority %d, %s has %d", m.Name, m.EffectivePriority(), holder.Name, holder.EffectivePriority())
}

// CompareNames orders vm2 before vm10.
func CompareNames(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) }

func without(members []Member, id string) []Member {
	return slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.ID == id })
}

// Check validates m's ID, name, version and address, which other members need
// to identify, reach and display it.
func (m Member) Check() error {
	for _, word := range []string{m.ID, m.Name, m.Version} {
		if !raftio.IsWord(word) {
			return fmt.Errorf("%.300q is not a valid member ID, name or version", word)
		}
	}
	if !raftio.IsAddress(m.Address) {
		return fmt.Errorf("%.300q is not a valid member address", m.Address)
	}
	return nil
}

// Reach is a member's part in the end-to-end check, in which the standbys verify that the VIPs answer from
// the holder. It is empty for a member that takes no part, as behind a load balancer.
type Reach struct {
	// MACs are the hardware addresses from which the member answers for the VIPs when it holds them.
	MACs []string `json:"macs,omitempty"`
	// Failure says how the VIPs fail when this member tries them; empty if they work, or it cannot judge.
	Failure string `json:"failure,omitempty"`
	Probe   bool   `json:"probe,omitempty"` // the VIPs answer, and it is drill.probe that fails
	// Isolated says that the member's gateway on that network does not answer either, so the fault is probably its own.
	Isolated bool   `json:"isolated,omitempty"`
	Term     uint64 `json:"term,omitempty"` // of the holder that Failure is about
	Seen     int64  `json:"seen,omitempty"` // when Failure was last confirmed, roughly, in Unix seconds
}

// DefaultPriority is the priority of a member that does not report a priority.
const DefaultPriority = 100

// Priority returns a host's priority, 1 to 254, after applying the check
// weights to base. A base of 0 means [DefaultPriority].
func Priority(base int, checks []Check) int {
	return min(max(cmp.Or(base, DefaultPriority)+priorityAdjustment(checks), 1), 254)
}

// priorityAdjustment returns the priority adjustment from the check weights. As in
// keepalived.conf(5), a negative weight applies while the check fails, and a
// positive one while it succeeds.
func priorityAdjustment(checks []Check) int {
	sum := 0
	for _, c := range checks {
		if c.Healthy == (c.Weight > 0) {
			sum += c.Weight
		}
	}
	return sum
}

// BasePriority returns the member's priority without its checks.
func (m Member) BasePriority() int { return cmp.Or(m.Base, DefaultPriority) }

// EffectivePriority returns the member's priority, 1 to 254. A member that has not reported
// yet has [DefaultPriority]. A member that its cloud is about to interrupt has 1.
func (m Member) EffectivePriority() int {
	if m.Cloud.Interrupts {
		return 1
	}
	return cmp.Or(m.Priority, DefaultPriority)
}
