package cluster

import (
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/diag"
)

// Status is one host's view of the cluster.
type Status struct {
	ID      string
	Cluster string // id of the cluster; empty if this host belongs to no cluster
	Member  bool   // this host is in its latest Raft configuration
	Removed bool   // another member says that this host was removed
	Leader  Member // the ID is empty without a leader
	Leading bool   // this member is the leader
	// The leader's report on the VIPs; nil if it was not queried or did not
	// respond.
	Holding *Holding
	Term    uint64
	Lease   Lease
	Length  time.Duration // lease duration
	Detect  time.Duration // failure detection timeout, T
	Needed  int           // quorum size
	// Number of reachable voters; -1 if unknown. Only the leader tracks it.
	Reachable int
	Members   []MemberStatus
	History   History
	// Current downtime, from local knowledge only. Unreachable members may know
	// of a holder.
	Unheld time.Duration
	Frozen *Freeze // nil if switchovers are allowed
	// The scheduled switchover; zero if there is none.
	Appointment Appointment
	Diagnostics []diag.Diagnostic // local problems to show to the operator
	Trouble     []string          // Diagnostics, each as one line
}

// MemberStatus is one member as this host sees it.
type MemberStatus struct {
	Member
	Voter bool
	// Time since the member last acknowledged the leader, or since this host last
	// heard from the leader; -1 if unknown.
	Contact time.Duration
	// End of the member's hold-down, see [History.HoldDown]; zero if there is
	// none.
	HoldDown time.Time
	Why      string // why the member holds, or does not hold
	// Unheard says that the member has not answered the leader since its election. Contact counts from then.
	Unheard bool
}

// Holder returns the member that holds the VIPs: the leader, if it reports that
// it does. Other hosts only know this after querying the leader.
func (s Status) Holder() (Member, bool) {
	if s.Leader.ID == "" || s.Holding == nil || !s.Holding.Held {
		return Member{}, false
	}
	return s.Leader, true
}

// Unanswered reports whether a leader whose heartbeats arrive has not said whether it holds. The holder is then
// unknown, not missing.
func (s Status) Unanswered() bool {
	return s.Holding == nil && slices.ContainsFunc(s.Members, func(m MemberStatus) bool {
		return m.ID == s.Leader.ID && m.ID != s.ID && m.Contact >= 0 && m.Contact <= s.Detect
	})
}

// Hosts returns the members that accept RPCs: all except an object-store
// witness.
func (s Status) Hosts() []MemberStatus {
	return slices.DeleteFunc(slices.Clone(s.Members), func(m MemberStatus) bool { return m.Address == StoredAddress })
}

// CastingVote returns the member that stands for the casting vote of a pair. It may have no vote yet.
func (s Status) CastingVote() (vote MemberStatus, found bool) {
	for _, m := range s.Members {
		if pair.IsVoter(m.ID) && (!found || m.Voter) { // there are two while the mode changes
			vote = m
			found = true
		}
	}
	return vote, found
}

// PairMode returns the mode of a pair whose casting vote is a voter, or else "".
func (s Status) PairMode() pair.Mode {
	if vote, _ := s.CastingVote(); vote.Voter {
		return pair.ModeOf(vote.ID)
	}
	return ""
}

// Spare looks up a member by name or ID, and reports whether it provides the
// cluster's only redundancy: it is a running voter and there are exactly two
// others. Without it, the cluster cannot tolerate a failure.
func (s Status) Spare(who string) (Member, bool) {
	var m MemberStatus
	voters := 0
	for _, other := range s.Members {
		switch {
		case other.Name == who || other.ID == who:
			m = other
		case other.Voter && !pair.IsVoter(other.ID): // that vote ends with the pair
			voters++
		}
	}
	current := s.Leader.ID != "" && !s.Removed
	running := !m.Stopped && m.Contact >= 0 && m.Contact <= s.Detect
	return m.Member, current && m.Voter && running && voters == 2
}

// NoLeader returns the error that explains why this host has no leader: it
// belongs to no cluster, it was removed, or there is currently none.
func (s Status) NoLeader() error {
	switch {
	case s.Cluster == "":
		return ErrNotMember
	case s.Removed:
		return ErrWasRemoved
	}
	return ErrNoLeader
}

// WhyLeader says why the leader holds, or does not hold; empty without a leader.
func (s Status) WhyLeader() string {
	for _, m := range s.Members {
		if m.ID == s.Leader.ID {
			return m.Why
		}
	}
	return ""
}

// Complete merges in a leader's report. That leader may differ from the one
// that this host knew.
func (s *Status) Complete(l LeaderView) {
	s.Term = l.Term
	s.Holding = &l.Holding
	s.Unheld = l.Holding.Unheld
	s.Reachable = 0
	for i := range s.Members {
		m := &s.Members[i]
		if m.ID == string(l.ID) {
			s.Leader = m.Member
		}
		if contact, known := l.Contacts[m.ID]; known {
			m.Contact = contact
		}
		m.Unheard = slices.Contains(l.Unheard, m.ID)
		if m.Voter && m.Contact >= 0 && m.Contact < s.Detect {
			s.Reachable++
		}
	}
}

// Freeze records on which member, and when, an operator froze the cluster.
type Freeze struct {
	By   string    `json:"by"`
	Time time.Time `json:"time"`
}

// Holding is a host's report on its VIPs and the service behind them. A leader
// that is not the holder reports Held as false.
type Holding struct {
	// The lease is valid, the VIPs are bound and, if a fencing hook is
	// configured, earlier holders are fenced.
	Held bool          `json:"held"`
	Term uint64        `json:"term,omitempty"` // the lease's term
	For  time.Duration `json:"for,omitempty"`  // how long the host has held the VIPs
	// Current downtime as far as the host knows; 0 if it holds.
	Unheld time.Duration `json:"unheld,omitempty"`
	// How long the notify script has been starting the service, or has waited to start; 0 if
	// neither.
	Starting time.Duration `json:"starting,omitempty"`
	Failure  string        `json:"failure,omitempty"` // why the host does not hold or start the service
	// The host records downtime although it holds, as for a failing check or a blocked port.
	Unserved bool `json:"unserved,omitempty"`
	// The start has been waiting for the log or for another host, so the service does not run.
	Waiting bool `json:"waiting,omitempty"`
	// Failure is that the host cannot reach the cluster's leader. Other hosts are not told.
	CutOff bool `json:"-"`
	// The code of the diagnostic for Failure, if it is not [diag.CodeHolderFailing].
	FailureCode string `json:"failure_code,omitempty"`
	// The result of the holder-only checks; empty if there are none or they have
	// not run yet, unless the MASTER hook has failed.
	Service ServiceState `json:"service,omitempty"`
	// Whether the cloud provider points at the host: pending, confirmed, repaired or unknown; empty without the key cloud.
	Cloud      string `json:"cloud,omitempty"`
	CloudError string `json:"cloud_error,omitempty"` // why the last call to the provider failed
}

// ServiceState is the state of the service according to the checks that run
// only on the holder.
type ServiceState string

// The states of a service.
const (
	ServiceStarting ServiceState = "starting" // not every check has passed yet
	ServiceUp       ServiceState = "up"
	ServiceDown     ServiceState = "down" // it has failed on the holder and not recovered there
)

// LeaderView is the leader-only state that other members can query.
type LeaderView struct {
	ID       raft.ServerID            `json:"id"`
	Term     uint64                   `json:"term"`
	Holding  Holding                  `json:"holding"`
	Contacts map[string]time.Duration `json:"contacts"` // time since the last contact, by member ID
	Commit   uint64                   `json:"commit"`   // commit index
	Caller   Member                   `json:"caller"`   // the replicated record of the querying member

	Unheard []string `json:"unheard,omitempty"` // IDs of the members that have not answered since the election
}

// Lease is the right to hold the VIPs. Term is that of the last lease, even if
// it has ended.
type Lease struct {
	Held bool
	Term uint64
	Left time.Duration // time until expiry unless renewed; 0 if not held

	// Ending means that the lease is about to expire unless an acknowledgement
	// arrives at the last moment. The holder can notify its clients while the
	// gate is still open.
	Ending bool

	// Chosen means that the previous holder handed over to this member although
	// it had reported itself unhealthy, because there was no better one.
	Chosen bool

	// Superseded means that this member has acknowledged another leader since it
	// had the lease.
	Superseded bool
	// Replaced means that the history has a later holder than that of Term.
	Replaced bool
	// RaisedFrom is the term whose lease this one continues, if the holder has raised its term; else 0.
	RaisedFrom uint64
}

// Connection is a client's TCP connection to a VIP.
type Connection struct {
	Address netip.AddrPort `json:"address"` // the VIP and the service port
	Client  netip.AddrPort `json:"client"`
}
