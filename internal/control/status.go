package control

import (
	"time"

	"github.com/vipd/vipd/internal/diag"
)

// The four states of a host, with the names that keepalived gives its notify scripts.
const (
	StateMaster = "MASTER" // the host holds the lease and the VIPs
	StateBackup = "BACKUP" // standby: ready to take over, paused, or a witness
	StateFault  = "FAULT"  // the host can't or must not hold: failing check, gate not armed, …
	StateStop   = "STOP"   // vipd is shutting down
)

// Status is a snapshot of one host's view of itself and its cluster. The JSON
// form is stable: fields are added, never renamed or removed. Times are in RFC
// 3339; an unknown time is omitted. Lists are never null.
type Status struct {
	Time time.Time `json:"time"` // when the snapshot was taken
	// Instance is the name of the configuration, such as vipd for /etc/vipd/vipd.yaml.
	Instance string `json:"instance"`
	// Group is the name of the group that this status describes; "" for the
	// default group.
	Group   string  `json:"group"`
	Node    Node    `json:"node"`
	Cluster Cluster `json:"cluster"`
	// Holder is the member that holds the VIPs; nil if there is none or this host
	// does not know.
	Holder *Holder `json:"holder"`
	// Failover says whether a failover would work now; nil if there is nothing to fail over.
	Failover *Failover `json:"failover,omitempty"`
	Lease    Lease     `json:"lease"`
	Gate     Gate      `json:"gate"`
	VIP      VIP       `json:"vip"`
	Probe    Probe     `json:"probe"`
	// Services are the units of the key services, in the order of their start.
	Services []Unit  `json:"services"`
	Checks   []Check `json:"checks"`
	Hooks    Hooks   `json:"hooks"`
	Trust    Trust   `json:"trust"`
	// History lists the last changes of holder, the newest first.
	History []Change `json:"history"`
	// Availability covers the last 30 days; nil if this host knows of no holder
	// so far.
	Availability *Availability `json:"availability"`
	// Outages lists the failures of the service in that time, the newest first.
	Outages []Outage `json:"outages,omitempty"`
	// Downtime lists the last periods without service in that time, the newest first.
	Downtime []Downtime `json:"downtime,omitempty"`
	// Warnings are the Diagnostics, each as one line.
	Warnings []string `json:"warnings"`
	// Diagnostics say what needs an operator's attention, the critical ones first. The server adds those that
	// follow from the rest of the status.
	Diagnostics []Diagnostic `json:"diagnostics"`
	// Groups are the statuses of the named groups, sorted by name. Only the
	// default group's status has them.
	Groups []Status `json:"groups"`
	// Active lists the named groups that this host runs or is about to run: all
	// that are not dormant. It is not repeated in the entries of Groups.
	Active []string `json:"active_groups"`
}

// Node describes the responding host.
type Node struct {
	Name    string    `json:"name"`
	ID      string    `json:"id"`      // random, chosen when the data directory was created
	Address string    `json:"address"` // the node address, as host:port
	Version string    `json:"version"`
	State   string    `json:"state"`  // one of the State constants
	Reason  string    `json:"reason"` // why the host is in that state
	Since   time.Time `json:"since,omitzero"`
	Uptime  Millis    `json:"uptime_ms"` // of the daemon
	// Priority is the configured priority adjusted by the check weights, from 1
	// to 254. The host with the highest priority is preferred as holder.
	Priority int  `json:"priority"`
	Paused   bool `json:"paused"`  // an operator has paused this host
	Witness  bool `json:"witness"` // this host votes and never holds
	// Backoff is nil unless this host waits after a failure.
	Backoff *Backoff `json:"backoff"`
}

// Cluster describes the responding host's cluster.
type Cluster struct {
	ID      string   `json:"id"`        // "" while this host is in no cluster
	Detect  Millis   `json:"detect_ms"` // how long a holder may be unreachable before a failover
	Quorum  Quorum   `json:"quorum"`
	Members []Member `json:"members"`
	Frozen  *Frozen  `json:"frozen"` // nil if the cluster is not frozen
	// ServiceStopped says who keeps the service stopped on all hosts; nil if nobody does.
	ServiceStopped *Frozen `json:"service_stopped,omitempty"`
	// DetectChanged says that `vipd detect` was used.
	DetectChanged bool `json:"detect_changed,omitempty"`
	// Witness is this host's view of the object-store witness; nil if the cluster
	// has none.
	Witness *Witness `json:"witness"`
	// Pair is nil unless the cluster is a pair, or becomes one with its second host.
	Pair *Pair `json:"pair,omitempty"`
	// Appointment is the scheduled switchover; nil if there is none.
	Appointment *Appointment `json:"appointment"`
	// Forming says what this host is waiting for during automatic bootstrap;
	// otherwise it is "".
	Forming string `json:"forming"`
	// Removed says that this host was removed from its cluster. The host then knows nothing of the
	// members.
	Removed bool `json:"removed"`
	// Claimant is the address of a host that considers this host a member
	// although it is in no cluster, which means that this host has lost its data.
	// It is "" if there is no such host.
	Claimant string `json:"claimant"`
}

// Frozen says where and when the cluster was frozen.
type Frozen struct {
	By   string    `json:"by"` // the name of the member on which the operator froze the cluster
	Time time.Time `json:"time"`
}

// Appointment is a scheduled switchover.
type Appointment struct {
	At   time.Time `json:"at"`
	Node string    `json:"node"` // the name of the successor; "" means the best candidate
	By   string    `json:"by"`   // who requested it, and on which member
}

// Quorum is how many voters a holder needs, and how many the leader reaches.
type Quorum struct {
	Needed    int  `json:"needed"`
	Reachable *int `json:"reachable"` // including the leader; nil if no leader responds
}

// Member is a host or an object-store witness, as the responding host sees it.
type Member struct {
	Name    string `json:"name"`
	ID      string `json:"id"`
	Address string `json:"address"` // host:port
	Voter   bool   `json:"voter"`   // false until a new member has caught up
	Leader  bool   `json:"leader"`
	Self    bool   `json:"self"` // the responding host
	Able    bool   `json:"able"` // eligible to hold; false for a witness, while paused, without an armed gate, …
	Healthy bool   `json:"healthy"`
	Reason  string `json:"reason"` // why the member is not healthy
	Version string `json:"version"`
	// Contact is the time since the leader last heard from the member. If the
	// leader does not respond, this host knows only when it last heard from the
	// leader, and Contact is nil for the other members.
	Contact  *Millis       `json:"contact_ms"`
	Priority int           `json:"priority"`      // as in Node; 1 while the cloud is about to interrupt the member
	Base     int           `json:"base_priority"` // the configured priority; 0 if not known
	Preempt  bool          `json:"preempt"`       // takes over from a holder of lower priority
	Witness  bool          `json:"witness"`
	Store    string        `json:"store"` // the URL of the store in which this witness is; "" for a host
	Paused   bool          `json:"paused"`
	Stopped  bool          `json:"stopped"` // vipd was stopped gracefully there
	Checks   []MemberCheck `json:"checks"`
	// Addresses are the addresses that the member would bind; empty if it is a witness.
	Addresses []string `json:"addresses"`
	// HoldDown is the time until which the member does not preempt a healthy
	// holder, even with a higher priority.
	HoldDown time.Time `json:"hold_down_until,omitzero"`
	Why      string    `json:"why"` // why the member holds or does not; one sentence
	// StopFailure says how the member's last hook failed, if that hook had to stop the service.
	StopFailure string `json:"stop_failure,omitempty"`
	// NoAddress says that the member has the group without an address.
	NoAddress bool `json:"no_address,omitempty"`
	// Excluded says that only an exclusive check keeps the member from holding. Able and Healthy are false, but that is no fault.
	Excluded bool `json:"excluded,omitempty"`
	// ServiceFailed says that the service failed when the member last held. Until a repair, the member ranks
	// below other healthy ones and does not preempt a working holder.
	ServiceFailed bool `json:"service_failed,omitempty"`
	// SlowHook is the state for which the member's notify hook has been running for over a second, if the service
	// cannot start before that hook ends. The member ranks below idle ones and does not preempt.
	SlowHook string `json:"slow_hook,omitempty"`
	// NoService says why clients would not be served if the member took over. It ranks below all other healthy members, and
	// takes over only from a holder that fails, stops or is paused.
	NoService string `json:"no_service,omitempty"`
	// RetryAt is when the back-off ends that makes the member unhealthy; zero if there is none, or its time has passed.
	RetryAt time.Time `json:"retry_at,omitzero"`
}

// MemberCheck is a health check of a member, as that member last reported.
type MemberCheck struct {
	Name    string `json:"name"`
	Healthy bool   `json:"healthy"`
	Weight  int    `json:"weight"` // 0: a failure makes the member unhealthy; else: changes the priority
	Reason  string `json:"reason"` // of the last failure
	When    string `json:"when"`   // as in Check
}

// Holder is the member that holds the VIPs.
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
	// Waiting says that the holder has not started the service, because it waits for the cluster's log or another host.
	Waiting bool `json:"waiting,omitempty"`
	// FailureCode is the code of the diagnostic for Failure, if it is not "holder_failing".
	FailureCode string `json:"failure_code,omitempty"`
	// Service is one of the Service constants; "" if the holder has no holder checks, or they have yet to run.
	// A failed MASTER hook makes it "down" even without such checks.
	Service string `json:"service"`
	// Cloud is "pending", "confirmed", "repaired" or "unknown"; "" if the holder does not have the key cloud.
	Cloud string `json:"cloud,omitempty"`
}

// Lease is this host's time-limited right to hold the VIPs.
type Lease struct {
	Held      bool   `json:"held"`
	Term      uint64 `json:"term"` // the term in which this host has or last had the lease
	Remaining Millis `json:"remaining_ms"`
	Length    Millis `json:"length_ms"` // of a lease that has just been renewed
}

// Gate is the packet filter in this host's kernel. It drops the VIPs' packets
// unless the lease is valid.
type Gate struct {
	Armed     bool   `json:"armed"`
	Open      bool   `json:"open"`
	Remaining Millis `json:"remaining_ms"` // until the gate closes by itself
	Error     string `json:"error"`        // why the gate is not armed
}

// VIP is the state of the VIPs on this host.
type VIP struct {
	Interface string   `json:"interface"`
	Addresses []string `json:"addresses"`
	Bound     bool     `json:"bound"`               // all addresses are bound, or could not be removed
	Answering bool     `json:"answering"`           // this host serves clients
	RelaysTo  string   `json:"relays_to,omitempty"` // the node IP of the holder to which this host forwards packets

	// Ports are the TCP ports of the service, the main one first, as the last holder has named them.
	Ports []uint16 `json:"ports,omitempty"`

	NoAddress bool         `json:"no_address,omitempty"` // the group is configured without an address
	Routes    []RouteState `json:"routes,omitempty"`
	Rules     []RouteState `json:"rules,omitempty"`
}

// Probe is the health probe of load balancers on this host.
type Probe struct {
	Listen  string   `json:"listen"`  // host:port; "" if this host answers no probes
	Answer  Role     `json:"answer"`  // the current response; "" if this host answers no probes
	Probers []Prober `json:"probers"` // the most recent clients, newest first
}

// Check is the state of one of this host's health checks.
type Check struct {
	Name     string    `json:"name"`
	Healthy  bool      `json:"healthy"`
	Known    bool      `json:"known"`          // false until the check has run once
	Since    time.Time `json:"since,omitzero"` // when Healthy last changed
	LastRun  time.Time `json:"last_run,omitzero"`
	Took     Millis    `json:"took_ms"`
	Failures int       `json:"failures"` // consecutive
	Timeouts int       `json:"timeouts"` // runs that timed out since the daemon started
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
	LastError  string    `json:"last_error"`    // of that run if it was for LastState; "" after a success
}

// Trust is the state of this host's certificate and of the cluster's CA.
type Trust struct {
	// Authority is the hexadecimal SHA-256 fingerprint of the CA that signed this
	// host's member certificate; "" while it has none.
	Authority string `json:"authority"`
	// Ends is when that certificate expires. The host renews the certificate long before.
	Ends     time.Time `json:"certificate_ends,omitzero"`
	Rotating bool      `json:"rotating"` // the CA is being rotated
	Waiting  []string  `json:"waiting"`  // names of the members without a new certificate
}

// Change is one change of holder. From or To is "" if no member held.
type Change struct {
	Time    time.Time `json:"time"` // by the clock of To
	From    string    `json:"from"`
	To      string    `json:"to"`
	Term    uint64    `json:"term"`
	Reason  string    `json:"reason"`
	Planned bool      `json:"planned"` // a switchover: From handed over
	Asked   bool      `json:"asked"`   // an operator requested it
	Again   bool      `json:"again"`   // To lost the VIPs and regained them in the same term
	Drill   string    `json:"drill"`   // the kind of the drill that caused the change; "" if none did
	// Unheld is the time without a holder before the change. Measured says how
	// accurate that is: "exact", "at most", "about", "at least", or "" if no
	// member measured it.
	Unheld   Millis `json:"unheld_ms"`
	Measured string `json:"measured"`
	Stopping Millis `json:"stopping_ms"` // how long the notify script of From had been stopping the service before; 0 if not known
	Started  Millis `json:"started_ms"`  // how long the notify script of To then took to start the service; 0 if not known
	Lost     string `json:"lost"`        // why From lost its lease, as From itself says; "" if From says nothing

	// ReasonCode and LostCode are the stable codes of Reason and Lost. They are "" if the change was stored without them.
	ReasonCode string `json:"reason_code,omitempty"`
	LostCode   string `json:"lost_code,omitempty"`
	// Detail is Reason without the words that name the previous holder.
	Detail string `json:"detail,omitempty"`
}

// Complete returns s as the server sends it: without null lists, and with the
// derived warnings appended to the daemon's.
func (s Status) Complete() Status {
	s = s.normalized()
	s.Diagnostics = nonNil(s.diagnose())
	s.Warnings = nonNil(diag.Lines(s.Diagnostics))
	for i, group := range s.Groups {
		s.Groups[i] = group.Complete()
	}
	return s
}

// normalized returns s without null lists, apart from those of its groups.
func (s Status) normalized() Status {
	s.Cluster.Members = nonNil(s.Cluster.Members)
	for i := range s.Cluster.Members {
		s.Cluster.Members[i].Checks = nonNil(s.Cluster.Members[i].Checks)
		s.Cluster.Members[i].Addresses = nonNil(s.Cluster.Members[i].Addresses)
	}
	s.VIP.Addresses = nonNil(s.VIP.Addresses)
	s.Probe.Probers = nonNil(s.Probe.Probers)
	if s.Holder != nil {
		h := *s.Holder
		h.Addresses = nonNil(h.Addresses)
		s.Holder = &h
	}
	s.Services = nonNil(s.Services)
	s.Checks = nonNil(s.Checks)
	s.Trust.Waiting = nonNil(s.Trust.Waiting)
	s.History = nonNil(s.History)
	s.Groups = nonNil(s.Groups)
	s.Active = nonNil(s.Active)
	return s
}

// nonNil returns a copy of list that is never nil.
func nonNil[T any](list []T) []T { return append([]T{}, list...) }
