package agent

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// Policy is the configured behaviour of this host.
type Policy struct {
	Priority      int           `json:"Priority"`      // base priority, before check weights: 1 to 254; 0 means [cluster.DefaultPriority]
	Witness       bool          `json:"Witness"`       // never holds
	Preempt       bool          `json:"Preempt"`       // takes over from a holder of lower priority
	PreemptDelay  time.Duration `json:"PreemptDelay"`  // how long this host must have been preferred before it preempts
	Grace         time.Duration `json:"Grace"`         // how long the VIPs and the service outlive an expired lease; 0 disables [Grace]
	DrainTime     time.Duration `json:"DrainTime"`     // delay between failing the probe and stopping the service in a switchover
	AwaitProbes   bool          `json:"AwaitProbes"`   // a switchover waits for the load balancer's probes; see [Config]
	StopLast      bool          `json:"StopLast"`      // a switchover stops the service after removing the VIPs, not before
	Bequeath      bool          `json:"Bequeath"`      // in a switchover the successor resets the connections, not this host
	Balanced      bool          `json:"Balanced"`      // a load balancer leaves open connections with this host, so no successor can reset them
	Prepare       bool          `json:"Prepare"`       // hooks.prepare is configured here
	PrepareLimit  time.Duration `json:"PrepareLimit"`  // timeout for the successor's prepare hook; 0 means none
	Release       bool          `json:"Release"`       // if no host is healthy, no host holds; otherwise an unhealthy host holds
	Fence         bool          `json:"Fence"`         // hooks.fence is configured
	FenceProceeds bool          `json:"FenceProceeds"` // take over even if the fence hook fails; otherwise retry until it succeeds
	WaitForHook   bool          `json:"WaitForHook"`   // the probe succeeds only after the MASTER hook has, and while the holder checks pass
	HolderChecks  bool          `json:"HolderChecks"`  // there are checks that run only on the holder, see [Service]
	Bare          bool          `json:"Bare"`          // all VIPs are in named groups, so lease and role changes are not logged
	Replaces      bool          `json:"Replaces"`      // with this change the service takes effect here, and an earlier holder may need fencing
	Displaced     bool          `json:"Displaced"`     // this change alters an item that comes before the VIPs

	// Detached says that no hook is awaited for long. With StopLast, the hook then gets a head start; see [State.headStart].
	Detached bool `json:"-"`

	Service   bool   `json:"Service"`   // there is a service, or fencing for one, so a start waits for the dirty hosts; see [Clearance]
	Exclusive bool   `json:"Exclusive"` // this host is on record as dirty before it starts; otherwise only a failed stop is recorded
	Items     string `json:"Items"`     // the names of the units and OCF resources, with a space between two
	Unhooked  string `json:"Unhooked"`  // the roles for which no hook runs, with a space between two
	VIPLater  bool   `json:"VIPLater"`  // some of the items start before the VIPs are bound, see [Config].Place
}

// notePolicy applies a new policy. Whatever started under the old one
// continues: a wait, a hook, or a lease acquired without fencing.
func (d *decision) notePolicy(e PolicyChanged) {
	if e.Fence && e.Replaces {
		d.Fencing.begin(0) // ask whom to fence, even under the present lease
	} else if e.Fence && !d.Policy.Fence {
		d.Fencing.begin(d.Lease.Term)
	}
	was := d.Policy
	protectionChanged := was.Fence != e.Fence || was.Exclusive != e.Exclusive || was.Items != e.Items
	if e.Replaces || e.Added || protectionChanged {
		d.Clearance.outdate()
	}
	if e.Untold {
		d.Run.doubtStop()
	}
	if d.Policy.HolderChecks && !e.HolderChecks {
		d.clearServiceResults()
	}
	// The steps above compare the new policy with the old one. The steps below ask whether this host serves, which the
	// new policy decides.
	d.Policy = e.Policy
	d.Removal.end()
	if !d.Move.keepsAddresses() {
		return // this host is about to transfer leadership
	}
	if e.Untold && d.Hook.Role != "" {
		d.renotify()
	}
	if e.Displaced && d.serves() && d.Move.Stage == Staying {
		d.restartWithoutVIPs()
	} else if e.Added && d.serves() {
		d.Addresses.markAdded(d.now)
		d.do(AnnounceAdded{})
	}
}

// hasHook reports whether a hook runs for a role.
func (p Policy) hasHook(role Role) bool { return !strings.Contains(p.Unhooked, string(role)) }

// dropService anticipates the policy of a group without a service.
func (d *decision) dropService() {
	d.Policy.Service = false
	d.Policy.Fence = false
}

// State is the agent's entire decision state. It is a value: [Step] returns a
// new State. Each part has its own file, and only code in that file assigns to
// the part's fields.
type State struct {
	Policy       Policy            `json:"Policy"`
	Orders       Orders            `json:"Orders"`
	Lease        Lease             `json:"Lease"`
	Grace        Grace             `json:"Grace"`
	Restart      Restart           `json:"Restart"`
	Health       Health            `json:"Health"`
	Gate         Gate              `json:"Gate"`
	Addresses    Addresses         `json:"Addresses"`
	Connections  Connections       `json:"Connections"`
	Network      Network           `json:"Network"`
	Interference Interference      `json:"Interference"`
	Hook         Hook              `json:"Hook"`
	Service      Service           `json:"Service"`
	Backoff      Backoff           `json:"Backoff"`
	Risks        Risks             `json:"Risks"`
	Search       Search            `json:"Search"`
	Move         Move              `json:"Move"`
	Preemption   Preemption        `json:"Preemption"`
	Fencing      Fencing           `json:"Fencing"`
	Clearance    Clearance         `json:"-"` // a new process asks again
	Run          Run               `json:"-"` // see [State.WithRun]
	Removal      Removal           `json:"-"` // a new process has the new policy
	Release      Release           `json:"Release"`
	Warmup       Warmup            `json:"Warmup"`
	Told         fitness.Condition `json:"Told"` // the condition last reported to the election
}

// reportCondition reports this host's condition to the election if it has
// changed.
func (d *decision) reportCondition() {
	if s := d.condition(); !s.Equal(d.Told) {
		d.Told = s
		d.do(SetCondition{s})
	}
}

// condition returns the health and eligibility that this host reports to the
// cluster.
func (s State) condition() fitness.Condition {
	level, reason := s.fitnessAndReason()
	if s.stopsUnderLease() {
		level = lease.Unwell
	}
	base := cmp.Or(s.Policy.Priority, cluster.DefaultPriority)
	return fitness.Condition{
		Fitness: level, Reason: reason, Preempt: s.Policy.Preempt, Paused: s.Orders.Paused, Excluded: s.onlyExcluded(),
		Priority: cluster.Priority(base, s.Health.Checks), Base: base, Checks: s.Health.Checks,
		StopFailure:   cmp.Or(dirty.Tagged(s.Run.Items), s.Hook.standingStopFailure()),
		ServiceFailed: s.Risks.ServiceFailed, SlowHook: string(s.Risks.SlowHook), RetryAt: s.retryAt(),
	}
}

// Answering reports whether the load balancer's probe should succeed. In a switchover the answer turns false before the
// service stops or the VIPs are removed. The answer is false while a hook is stopping the service, even if this host
// may hold again: the MASTER hook must come first.
func (s State) Answering() bool {
	wanted := s.Hook.Wanted == Master && s.Hook.WantedTerm == s.Lease.Term && s.Move.Stage < Draining
	started := s.Hook.Role == Master && (!s.Policy.WaitForHook || s.isUpForClients())
	return s.serves() && wanted && started
}

// Why returns the reason for this host's current role.
func (s State) Why(now time.Time) string {
	_, problem := s.fitnessAndReason()
	switch {
	case problem != "":
		return problem
	case s.inGrace():
		left := s.Grace.Until.Sub(now) + time.Second - 1
		return fmt.Sprintf("lost the lease, waiting %d s to regain it", left/time.Second)
	case s.Hook.Role == Master:
		return "the lease was gained"
	case s.Hook.Role == Backup:
		return "ready"
	case s.Hook.Role == "":
		return "starting"
	}
	return s.Hook.Reason
}

// Holding returns the VIP and service status that this host reports at now.
func (s State) Holding(now time.Time) cluster.Holding {
	h := s.describeHolding(now)
	h.CutOff = s.isCutOff() && h.Failure == s.Fencing.ClaimErr // no other failure comes first
	return h
}

func (s State) describeHolding(now time.Time) cluster.Holding {
	if !s.serves() {
		return cluster.Holding{Term: s.Lease.Term, Failure: s.notServingReason()}
	}
	h := cluster.Holding{
		Held: true, Term: s.Lease.Term, For: now.Sub(s.Addresses.Since), Service: s.serviceState(),
		Waiting: s.Clearance.Long && !s.hasStarted(),
	}
	if !s.isUp() {
		h.Failure = cmp.Or(s.Backoff.Failure, s.blockedStart())
	}
	if s.Backoff.Failure == "" && !s.isUp() && s.Move.Stage == Staying {
		h.Starting = max(1, min(h.For, now.Sub(s.Service.Restarted)))
	} else if s.Clearance.Long { // for what a reload has added
		h.Starting = now.Sub(s.Clearance.Began)
	}
	return h
}

// notServingReason returns why this host is not serving although it has the lease, or
// "" if no reason is known.
func (s State) notServingReason() string {
	switch {
	case s.obstacle() != "":
		return s.obstacle()
	case s.Backoff.Failure != "" || !s.Lease.Held:
		return s.Backoff.Failure
	case s.isCutOff() && !s.cleared():
		return s.Fencing.ClaimErr
	case s.cleared() && s.Policy.VIPLater:
		return cmp.Or(s.blockedStart(), "it first starts the services that come before the VIPs")
	case s.cleared():
		return ""
	case s.Fencing.Err != "":
		return "the previous holder can't be fenced: " + s.FenceFailure()
	case s.Clearance.AwaitsWatchdogs() && len(s.Fencing.Unfenced) == 0:
		return diag.AwaitsWatchdogs(s.Clearance.Names())
	case len(s.Clearance.Awaited) > 0 && len(s.Fencing.Unfenced) == 0:
		return diag.Awaits(s.Clearance.Names(), s.Clearance.failure())
	case s.Fencing.Running:
		return diag.BeingFenced(s.Fencing.Target.Name)
	case s.AwaitsLog():
		return diag.AwaitsLog
	}
	return "the previous holder is being fenced"
}

// AwaitsLog reports whether only the answer to its claim keeps a host with the lease from binding the VIPs.
func (s State) AwaitsLog() bool {
	f := s.Fencing
	able := s.Lease.Held && s.obstacle() == "" && s.Backoff.Failure == "" && !s.isCutOff()
	fences := f.Running || f.Err != "" || len(f.Unfenced) > 0
	awaitsHosts := fences || len(s.Clearance.Awaited) > 0
	return able && !s.cleared() && !awaitsHosts
}

// isCutOff reports whether the last claim could not reach the cluster's leader. The election makes way for another host
// while [State.Holding] reports CutOff.
func (s State) isCutOff() bool { return s.Fencing.CutOff }

// mayHold reports whether this host has the lease and is eligible.
func (s State) mayHold() bool { return s.Lease.Held && s.fitness() != lease.Unable }

// mayBind reports whether this host may bind the VIPs.
func (s State) mayBind() bool { return s.mayHold() && s.cleared() }

// mayKeep reports whether bound VIPs may stay bound.
func (s State) mayKeep() bool { return s.mayBind() || s.inGrace() }

// serves reports whether clients can reach the VIPs on this host.
func (s State) serves() bool { return s.mayBind() && s.Addresses.Complete }

// initialState returns the state before the first step.
func (c Config) initialState() (s State) {
	if c.ServiceFailed {
		s.Risks.noteFailure()
	}
	if c.Resume != nil {
		s = *c.Resume
	}
	// The policy and the pause are set last, since a resumed state has neither.
	s.Policy = c.Policy
	s.Orders.reset(c.Paused)
	return s
}
