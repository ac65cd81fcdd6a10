package agent

import (
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// Event is an input to [Step].
type Event interface{ event() }

// The events.
type (
	// LeaseChanged carries the current state of the lease.
	LeaseChanged Lease
	// HealthChanged carries the result of the health checks.
	HealthChanged struct {
		Healthy   bool
		Reason    string
		Checks    []cluster.Check
		Service   health.ServiceVerdict
		Excluded  string // see [Health]
		OnlyLinks bool   // see [Health]
		Drill     bool   // see [Health]
	}
	// PolicyChanged carries the new policy after a reload. Added means that there
	// are new VIPs, which are bound if the others are. Untold means that the
	// reload added the first notify hook, so no hook has seen the current role.
	PolicyChanged struct {
		Policy
		Added, Untold bool
	}
	// PauseChanged reports that an operator paused or resumed this host.
	PauseChanged struct{ Paused bool }
	// GateChecked reports whether the gate is active. Err is empty if it is.
	GateChecked struct{ Err string }
	// Bindable reports why [Bind] would fail. Err is empty if no cause is known.
	Bindable struct {
		Err      string
		Tolerate time.Duration // if Err is a fault of the network, how long it may last without consequences
		OfRoutes bool          // Err concerns only a route or a rule
		IsWait   bool          // Err only says that the cluster has yet to answer
	}
	// Runnable reports why the operator's scripts would fail to start. Err is
	// empty if no cause is known.
	Runnable struct{ Err string }
	// Bound is the result of [Bind]. Obstacle is the cause of a failure, or an obstacle that remains.
	Bound struct {
		Err, Obstacle string
		OfRoutes      bool          // the VIPs are bound, and Err is that of their routes or rules
		Tolerate      time.Duration // for Obstacle, see [Bindable]
		// ObstacleOfRoutes says that Obstacle concerns only a route or a rule.
		ObstacleOfRoutes bool
		// ObstacleIsWait says that Obstacle is only a wait for the cluster's answer.
		ObstacleIsWait bool
	}
	// Unbound is the result of [Unbind].
	Unbound struct {
		Err     string
		Expired bool // the lifetime of the VIPs has ended, so the kernel has removed them despite Err
	}
	// HookDone is the result of [RunHook].
	HookDone struct {
		Role      Role
		Err       string
		OfUnits   bool // Err is that of the [Units], not of the hook
		Cancelled bool // the start of the units was cancelled, and the hook has not run
		Missing   bool // no hook was configured when it was to start
	}
	// UnitsStopped reports that all units are stopped.
	UnitsStopped struct{}
	// ReachedVIP reports that the jobs of a [RunHook] have come to the place of the VIPs, and wait for [Proceed].
	ReachedVIP struct{}
	// Observed carries what is known about the service outside the agent.
	Observed struct {
		Items        map[string]dirty.Item
		Inherited    bool // the service may run here from before the agent began
		Hooked       bool // and a hook has started that service
		QuorumEnding bool // the members that the quorum needs are shutting down
		Suspects     bool // the log has another host as dirty
		Halted       bool // an operator keeps the service stopped on all hosts, or has taken it over on this one
		Recovered    bool // an item whose start has failed runs now
		Awaited      bool // another host waits for the stop of what may run here
		Unserved     bool // no holder is known to serve; only while this host has a failure
		SlowStart    bool // the units had not opened their port yet when a holder check last failed
		Repaired     bool // the service runs again on a host on which it had failed together with this one
	}
	// StopConfirmed is an operator's word that what has failed to stop on this host does not run.
	StopConfirmed struct{ Request int }
	// RemovalAsked is a request to stop the service, because a reload is about to take its hooks and units away.
	RemovalAsked struct{ Request int }
	// Found is the result of [FindSuccessor]. To is nil if there is no successor.
	Found struct {
		Request int
		To      *cluster.Member
		Err     error
	}
	// Prepared is the result of [Prepare].
	Prepared struct {
		ID         int
		Unarranged bool            // the successor is ready, and Err says why its election may not finish
		Instead    *cluster.Member // the successor, if it is not the one that was to be prepared
		Err        error
	}
	// Waited is the result of [AwaitProbes] and [Wait].
	Waited struct{ ID int }
	// HandedOver is the result of [HandOver].
	HandedOver struct{ Err error }
	// Preempted is the result of [Preempt].
	Preempted struct{ Err error }
	// Claimed is the result of [Claim].
	Claimed struct {
		Term uint64
		Err  string
		// Dirty has the evidence on the hosts that may be dirty.
		Dirty []dirty.Suspect
		// CutOff says that Err comes from not reaching the cluster's leader.
		CutOff bool
	}
	// Fenced is the result of [RunFence].
	Fenced struct {
		Term   uint64
		Err    string
		Void   bool // the hook was cancelled, or other proof has come
		Needed bool // the fence has not run, because the quorum needs the target
	}
	// ReleaseRecorded is the result of [RecordRelease].
	ReleaseRecorded struct {
		Term uint64
		Err  string
	}
	// PrepareAsked is a request to run the prepare hook, from a holder that is
	// about to hand over to this host.
	PrepareAsked struct{ Request int }
	// PrepareDone is the result of [RunPrepare].
	PrepareDone struct {
		Request int
		Err     error
	}
	// Drifted is the result of a drift check. Missing means that not all VIPs are
	// bound. Strays are the VIPs that are present although the agent has bound
	// none.
	Drifted struct {
		Missing bool
		Strays  []string
	}
	// TransferAsked is a switchover request.
	TransferAsked struct{ Request }
	// StopAsked is a shutdown request. Hasty skips the successor's warm-up and
	// the drain time. A second Hasty request also stops waiting for hooks.
	// With Resume the stop is a drill: the agent hands over and then continues as a standby.
	// Removed says that only the group stops, because it has left the configuration.
	StopAsked struct{ Hasty, Resume, Removed bool }
	// Tick occurs once a second.
	Tick struct{}
)

func (LeaseChanged) event()    {}
func (HealthChanged) event()   {}
func (PolicyChanged) event()   {}
func (PauseChanged) event()    {}
func (GateChecked) event()     {}
func (Bindable) event()        {}
func (Runnable) event()        {}
func (Bound) event()           {}
func (Unbound) event()         {}
func (HookDone) event()        {}
func (UnitsStopped) event()    {}
func (ReachedVIP) event()      {}
func (Observed) event()        {}
func (StopConfirmed) event()   {}
func (RemovalAsked) event()    {}
func (Found) event()           {}
func (Prepared) event()        {}
func (Waited) event()          {}
func (HandedOver) event()      {}
func (Preempted) event()       {}
func (Claimed) event()         {}
func (Fenced) event()          {}
func (ReleaseRecorded) event() {}
func (PrepareAsked) event()    {}
func (PrepareDone) event()     {}
func (Drifted) event()         {}
func (TransferAsked) event()   {}
func (StopAsked) event()       {}
func (Tick) event()            {}
