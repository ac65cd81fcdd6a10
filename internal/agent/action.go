package agent

import (
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// Action is a side effect that [Step] requests. Each action that can fail
// reports its result as an [Event].
type Action interface{ action() }

// The actions.
type (
	// Bind adds the VIPs to this host or renews their lifetime. Result: [Bound].
	Bind struct{}
	// ResetConnections resets the connections to the VIPs and blocks new ones
	// until the next Bind.
	ResetConnections struct{}
	// DropConnections closes the sockets of the kept connections, and notes them for the successor.
	DropConnections struct{}
	// Bequeath has the host that has taken over reset the connections that this one has kept.
	Bequeath struct{}
	// Unbind removes the VIPs. Result: [Unbound].
	Unbind struct{}
	// Announce sends gratuitous ARP or unsolicited neighbour advertisements for
	// the VIPs.
	Announce struct{}
	// AnnounceAdded is Announce for the VIPs that a reload added on the holder.
	AnnounceAdded struct{}
	// Arm reinstalls the gate. Result: [GateChecked].
	Arm struct{}
	// RunHook runs the notify hook. Result: [HookDone].
	RunHook struct {
		Role, Previous Role
		Term           uint64
		Reason         string
	}
	// StartChecks runs the holder checks until [StopChecks]. Their results arrive
	// in [HealthChanged].
	StartChecks struct {
		ID      int
		Started time.Time // when the MASTER hook ended; zero if the start periods are over
		Up      bool      // the service counts as up until a check fails
	}
	// StopChecks stops the holder checks. No hook starts until their last run has
	// finished.
	StopChecks struct{}
	// SetCondition reports this host's health and eligibility to the election.
	SetCondition struct{ fitness.Condition }
	// FindSuccessor looks for a member to hand over to. Result: [Found].
	FindSuccessor struct {
		Request int // ID of the transfer request; 0 if this host initiated the switchover
		Target  string
		Least   lease.Fitness // minimum fitness of a successor: Ready or Unwell
	}
	// Prepare prepares a switchover. With Warm, the successor runs its prepare
	// hook. With Recheck, the election verifies that the successor is still
	// eligible. The election is then arranged, see [Mover]. Result: [Prepared].
	Prepare struct {
		ID       int
		To       cluster.Member
		Warm     bool
		Recheck  bool
		Arranged bool   // that has been done, and the switchover is timed: a write would make it miss its moment
		Target   string // as the request has named the successor; empty if any will do
		Reason   string
		Cause    cluster.Cause
	}
	// AwaitProbes agrees on a switchover time with the successor and waits until
	// then. Result: [Waited].
	AwaitProbes struct {
		ID int
		To cluster.Member
	}
	// Wait starts a timer. Result: [Waited].
	Wait struct {
		ID  int
		For time.Duration
	}
	// HandOver gives up the lease of Term and transfers leadership to To. Term 0
	// means this host's current term as leader. If To is nil, nothing is
	// transferred. If Released is not 0, HandOver first records that this host
	// cleanly released the VIPs and the service in that term. Result:
	// [HandedOver].
	HandOver struct {
		To             *cluster.Member
		Released, Term uint64
	}
	// Preempt asks the leader to hand over to this host. Result: [Preempted].
	Preempt struct{ Reason string }
	// SetRun says what may run on this host. With Permit, the listed items may be started.
	SetRun struct {
		dirty.Report
		Permit bool
	}
	// ConfirmUnits makes the units whose stop has failed count as stopped.
	ConfirmUnits struct{}
	// Proceed lets the units' jobs go on after [ReachedVIP].
	Proceed struct{}
	// Claim writes the last [SetRun] to the log, and asks which other hosts are dirty. With fencing it also
	// records this host as the holder. Result: [Claimed].
	Claim struct{ Term uint64 }
	// RunFence fences a dirty host. Result: [Fenced].
	RunFence struct {
		Previous cluster.Member
		Term     uint64
		Reason   string
	}
	// RecordFenced records that a host is fenced, or is treated as fenced. It needs no lease.
	RecordFenced struct{ Previous cluster.Member }
	// RecordRelease records that this host cleanly released the VIPs and the
	// service in Term, while it stays the leader. Result: [ReleaseRecorded].
	RecordRelease struct{ Term uint64 }
	// RunPrepare runs the prepare hook, which warms up the service. Result:
	// [PrepareDone].
	RunPrepare struct {
		Request int
		Reason  string
	}
	// Reply answers a request.
	Reply struct {
		Request int
		switchover.Moved
		Err error
	}
	// Exit stops the agent.
	Exit struct{}
)

func (Bind) action()             {}
func (ResetConnections) action() {}
func (DropConnections) action()  {}
func (Bequeath) action()         {}
func (Unbind) action()           {}
func (Announce) action()         {}
func (AnnounceAdded) action()    {}
func (Arm) action()              {}
func (RunHook) action()          {}
func (StartChecks) action()      {}
func (StopChecks) action()       {}
func (SetCondition) action()     {}
func (FindSuccessor) action()    {}
func (Prepare) action()          {}
func (AwaitProbes) action()      {}
func (Wait) action()             {}
func (HandOver) action()         {}
func (Preempt) action()          {}
func (SetRun) action()           {}
func (ConfirmUnits) action()     {}
func (Proceed) action()          {}
func (Claim) action()            {}
func (RunFence) action()         {}
func (RecordFenced) action()     {}
func (RecordRelease) action()    {}
func (RunPrepare) action()       {}
func (Reply) action()            {}
func (Exit) action()             {}
