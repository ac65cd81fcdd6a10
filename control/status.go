package control

import (
	"cmp"
	"time"
)

// The four states of a host, with the names that keepalived gives its notify scripts.
const (
	StateMaster = "MASTER" // the host holds the lease and the addresses
	StateBackup = "BACKUP" // the host does not hold: it is ready to, paused, or a witness
	StateFault  = "FAULT"  // the host can't or must not hold: failing check, gate not armed, …
	StateStop   = "STOP"   // vipd is shutting down
)

// Status is what one host knows of itself and of its cluster at one moment. The JSON form is
// stable: fields are added, never renamed or removed. Times are in RFC 3339; an unknown time is
// left out. Lists are never null.
type Status struct {
	Time time.Time `json:"time"` // the moment of this status
	// Instance is the name of the configuration, such as vipd for /etc/vipd/vipd.yaml.
	Instance string `json:"instance"`
	// Group is the name of the group of addresses that the status is about; "" for the outermost level of
	// the configuration.
	Group   string  `json:"group"`
	Node    Node    `json:"node"`
	Cluster Cluster `json:"cluster"`
	// Holder is the member that holds the addresses as far as this host knows, nil if no member
	// holds or this host can't know.
	Holder *Holder `json:"holder"`
	Lease  Lease   `json:"lease"`
	Gate   Gate    `json:"gate"`
	// Deprecated: Fence is a copy of Gate, under the name that it had in the first release.
	Fence Gate `json:"fence"`

	VIP    VIP     `json:"vip"`
	Probe  Probe   `json:"probe"`
	Checks []Check `json:"checks"`
	Hooks  Hooks   `json:"hooks"`
	Trust  Trust   `json:"trust"`
	// History lists the last changes of holder, the newest first.
	History []Change `json:"history"`
	// Availability is about the last 30 days; nil while this host knows of no holder ever.
	Availability *Availability `json:"availability"`
	// Warnings are plain sentences about what an operator should look at. The server adds the
	// warnings that follow from the rest of the status.
	Warnings []string `json:"warnings"`
	// Groups are the statuses of all groups that the cluster has, by name. Only the status of the
	// outermost level has them.
	Groups []Status `json:"groups"`
	// Active are the names of the groups in which this host takes part, or is about to: all but those that
	// are dormant. The entries of Groups do not repeat them.
	Active []string `json:"active_groups"`
}

// Node is the host that answers.
type Node struct {
	Name    string    `json:"name"`
	ID      string    `json:"id"`      // random, chosen when the data directory was made
	Address string    `json:"address"` // host:port of the own address
	Version string    `json:"version"`
	State   string    `json:"state"`  // one of the State constants
	Reason  string    `json:"reason"` // why the host is in that state
	Since   time.Time `json:"since,omitzero"`
	Uptime  Millis    `json:"uptime_ms"` // of the daemon
	// Priority is the configured priority, changed by the weights of the checks, from 1 to 254. The
	// host with the greatest priority is preferred as holder.
	Priority int  `json:"priority"`
	Paused   bool `json:"paused"`  // an operator has paused this host
	Witness  bool `json:"witness"` // this host votes and never holds
	// Backoff is nil unless this host waits after a failure.
	Backoff *Backoff `json:"backoff"`
}

// Cluster is the cluster of the host that answers.
type Cluster struct {
	ID      string   `json:"id"`        // "" while this host is in no cluster
	Detect  Millis   `json:"detect_ms"` // the silence after which a holder counts as lost
	Quorum  Quorum   `json:"quorum"`
	Members []Member `json:"members"`
	Frozen  *Frozen  `json:"frozen"` // nil if the cluster is not frozen
	// DetectChanged says that `vipd detect` was used, so that detect in the configuration is ignored.
	DetectChanged bool `json:"detect_changed,omitempty"`
	// Witness is the witness in a store, as this host sees it; nil if the cluster has none.
	Witness *Witness `json:"witness"`
	// Appointment is the transfer that an operator has ordered for later; nil if there is none.
	Appointment *Appointment `json:"appointment"`
	// Forming is what this host waits for while it forms a cluster with the hosts of
	// cluster.expect; "" on all other hosts.
	Forming string `json:"forming"`
	// Removed says that this host was removed from its cluster. The host then knows nothing of the
	// members.
	Removed bool `json:"removed"`
	// Claimant is the address of a host that takes this host for a member of its cluster although
	// this host is in no cluster: this host has lost its data. "" if there is no such host.
	Claimant string `json:"claimant"`
}

// Frozen says where and when the cluster was frozen.
type Frozen struct {
	By   string    `json:"by"` // the name of the member on which the operator froze the cluster
	Time time.Time `json:"time"`
}

// Appointment is a transfer that an operator has ordered for later.
type Appointment struct {
	At   time.Time `json:"at"`
	Node string    `json:"node"` // the name of the member that is to take over; "": the best placed
	By   string    `json:"by"`   // who gave the order, and on which member
}

// Quorum is how many voters a holder needs, and how many the leader reaches.
type Quorum struct {
	Needed    int  `json:"needed"`
	Reachable *int `json:"reachable"` // with the leader; nil if no leader answers
}

// Member is one host of the cluster, or a witness in a store, as the host that answers sees it.
type Member struct {
	Name    string `json:"name"`
	ID      string `json:"id"`
	Address string `json:"address"` // host:port
	Voter   bool   `json:"voter"`   // false until a new member has caught up
	Leader  bool   `json:"leader"`
	Self    bool   `json:"self"` // the host that answers
	Able    bool   `json:"able"` // false for a witness, while paused, without an armed gate, …
	Healthy bool   `json:"healthy"`
	Reason  string `json:"reason"` // why the member is not healthy
	Version string `json:"version"`
	// Contact is the time since the leader last heard of that member. If the leader does not
	// answer, this host knows only when it last heard of the leader: Contact of the other members
	// is nil.
	Contact  *Millis       `json:"contact_ms"`
	Priority int           `json:"priority"`      // as in Node; 1 while the cloud is about to interrupt the member
	Base     int           `json:"base_priority"` // the configured priority; 0 if not known
	Preempt  bool          `json:"preempt"`       // takes over from a holder of lower priority
	Witness  bool          `json:"witness"`
	Store    string        `json:"store"` // the URL of the store in which this witness is; "" for a host
	Paused   bool          `json:"paused"`
	Stopped  bool          `json:"stopped"` // vipd was stopped there in order and does not run
	Checks   []MemberCheck `json:"checks"`
	// Addresses are the addresses that the member would bind; empty if it is a witness or runs an
	// earlier version.
	Addresses []string `json:"addresses"`
	// HoldDown is the end of the time in which that member does not take the addresses from a
	// healthy holder, even with a greater priority.
	HoldDown time.Time `json:"hold_down_until,omitzero"`
	Why      string    `json:"why"` // why the member holds or does not; one sentence
	// StopFailure says how the member's last hook failed, if that hook had to stop the service.
	StopFailure string `json:"stop_failure,omitempty"`
	// NoAddress says that the member has the group without an address.
	NoAddress bool `json:"no_address,omitempty"`
	// Excluded says that only an exclusive check keeps the member from holding. Able and Healthy are false, but that is no fault.
	Excluded bool `json:"excluded,omitempty"`
}

// MemberCheck is a health check of a member, as that member last reported.
type MemberCheck struct {
	Name    string `json:"name"`
	Healthy bool   `json:"healthy"`
	Weight  int    `json:"weight"` // 0: a failure makes the member unhealthy; else: changes the priority
	Reason  string `json:"reason"` // of the last failure
	When    string `json:"when"`   // as in Check
}

// Holder is the member that holds the addresses.
type Holder struct {
	Name  string    `json:"name"`
	Term  uint64    `json:"term"`
	Since time.Time `json:"since,omitzero"`
	// Addresses are the addresses that the holder binds; empty if not known.
	Addresses []string `json:"addresses"`
	// Starting is how long the notify script of the holder has been starting the service, 0 when
	// the service is started.
	Starting Millis `json:"starting_ms"`
	Failure  string `json:"failure"` // why the holder could not start the service, or ""
	// Service is one of the Service constants; "" if the holder has no holder checks, or they have yet to run.
	Service string `json:"service"`
}

// Lease is the right of this host to hold the addresses.
type Lease struct {
	Held      bool   `json:"held"`
	Term      uint64 `json:"term"` // the term in which this host has or last had the lease
	Remaining Millis `json:"remaining_ms"`
	Length    Millis `json:"length_ms"` // of a lease that has just been renewed
}

// Gate is the packet filter in the kernel of this host. It drops packets of the floating addresses
// unless the lease runs.
type Gate struct {
	Armed     bool   `json:"armed"`
	Open      bool   `json:"open"`
	Remaining Millis `json:"remaining_ms"` // until the gate closes by itself
	Error     string `json:"error"`        // why the gate is not armed
}

// VIP is the state of the floating addresses on this host.
type VIP struct {
	Interface string   `json:"interface"`
	Addresses []string `json:"addresses"`
	Bound     bool     `json:"bound"`               // all addresses are bound, or could not be removed
	Answering bool     `json:"answering"`           // this host serves clients
	RelaysTo  string   `json:"relays_to,omitempty"` // the fixed address of the holder to which this host passes packets on

	NoAddress bool         `json:"no_address,omitempty"` // the group is configured without an address
	Routes    []RouteState `json:"routes,omitempty"`
	Rules     []RouteState `json:"rules,omitempty"`
}

// Probe is the health probe of load balancers on this host.
type Probe struct {
	Listen  string   `json:"listen"`  // host:port; "" if this host answers no probes
	Answer  Role     `json:"answer"`  // what load balancers are told now; "" if this host answers no probes
	Probers []Prober `json:"probers"` // who has asked last, the newest first
}

// Check is a health check of this host with the last judgement.
type Check struct {
	Name     string    `json:"name"`
	Healthy  bool      `json:"healthy"`
	Known    bool      `json:"known"`          // false until the check has run once
	Since    time.Time `json:"since,omitzero"` // of the judgement
	LastRun  time.Time `json:"last_run,omitzero"`
	Took     Millis    `json:"took_ms"`
	Failures int       `json:"failures"` // in a row
	Timeouts int       `json:"timeouts"` // runs that took too long, since the start of the daemon
	Reason   string    `json:"reason"`   // of the last failure
	Output   string    `json:"output"`   // of the last run
	Weight   int       `json:"weight"`   // as in MemberCheck
	When     string    `json:"when"`     // one of the When constants
	State    string    `json:"state"`    // one of the Check constants; Known is false unless the check is running
	// Exclusive says that the check is meant to pass on one host only.
	Exclusive bool `json:"exclusive,omitempty"`
}

// Hooks is the state of the notify script of this host.
type Hooks struct {
	Configured bool      `json:"configured"`
	Running    string    `json:"running"`       // the state given to the running script, or ""
	Last       time.Time `json:"last,omitzero"` // when the last run began
	LastState  string    `json:"last_state"`    // the state given to the last run
	LastTook   Millis    `json:"last_took_ms"`  // of the last run that ended
	LastError  string    `json:"last_error"`    // of that run, "" after a success
}

// Trust is how this host and the other members know each other.
type Trust struct {
	// Authority is the SHA-256 of the certification authority that has signed the member
	// certificate of this host, in hexadecimal; "" while the host has no such certificate.
	Authority string `json:"authority"`
	// Ends is when that certificate expires. The host renews the certificate long before.
	Ends     time.Time `json:"certificate_ends,omitzero"`
	Rotating bool      `json:"rotating"` // the authority is being replaced
	Waiting  []string  `json:"waiting"`  // names of the members without a new certificate
}

// Change is one change of holder. From or To is "" if no member held.
type Change struct {
	Time    time.Time `json:"time"` // by the clock of To
	From    string    `json:"from"`
	To      string    `json:"to"`
	Term    uint64    `json:"term"`
	Reason  string    `json:"reason"`
	Planned bool      `json:"planned"` // From handed over
	Asked   bool      `json:"asked"`   // an operator wanted the change
	Again   bool      `json:"again"`   // To had lost the addresses, and has them again in the same term
	Drill   string    `json:"drill"`   // the kind of the drill that caused the change; "" if none did
	// Unheld is for how long nobody held before. Measured says how well that is known: "exact", "at
	// most", "about", "at least", or "" if no member has measured it.
	Unheld   Millis `json:"unheld_ms"`
	Measured string `json:"measured"`
	Stopping Millis `json:"stopping_ms"` // how long the notify script of From had been stopping the service before; 0 if not known
	Started  Millis `json:"started_ms"`  // how long the notify script of To then took to start the service; 0 if not known
	Lost     string `json:"lost"`        // why From lost its lease, as From itself says; "" if From says nothing
}

// Complete returns s as the server sends it: without null lists, and with the findings after the
// warnings of the daemon.
func (s Status) Complete() Status {
	s = s.normalized()
	s.Warnings = append(s.Warnings, s.findings()...)
	for i, warning := range s.Warnings {
		s.Warnings[i] = forInstance(warning, s.Instance)
	}
	for i, group := range s.Groups {
		s.Groups[i] = group.Complete()
	}
	return s
}

// normalized returns s with both names of the gate, and without null lists. A daemon of an earlier release
// sends only one of the names, and lacks some lists.
func (s Status) normalized() Status {
	s.Gate = cmp.Or(s.Gate, s.Fence)
	s.Fence = s.Gate
	s.Cluster.Members = listed(s.Cluster.Members)
	for i := range s.Cluster.Members {
		s.Cluster.Members[i].Checks = listed(s.Cluster.Members[i].Checks)
		s.Cluster.Members[i].Addresses = listed(s.Cluster.Members[i].Addresses)
	}
	s.VIP.Addresses = listed(s.VIP.Addresses)
	s.Probe.Probers = listed(s.Probe.Probers)
	if s.Holder != nil {
		h := *s.Holder
		h.Addresses, s.Holder = listed(h.Addresses), &h
	}
	s.Checks = listed(s.Checks)
	s.Trust.Waiting = listed(s.Trust.Waiting)
	s.History = listed(s.History)
	s.Warnings = listed(s.Warnings)
	s.Groups, s.Active = listed(s.Groups), listed(s.Active)
	for i, group := range s.Groups {
		s.Groups[i] = group.normalized()
	}
	return s
}

// listed returns a copy of list that is never nil.
func listed[T any](list []T) []T { return append([]T{}, list...) }
