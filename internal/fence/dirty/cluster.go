package dirty

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/fence"
)

// This file declares what the records need from the rest of the cluster, and the messages that hosts exchange about
// them. The messages are sent as JSON, so their tags must not change.
//
// Two logs are involved. The cluster's log has the records of all hosts. Each group's own log lists its unreleased
// holders: the hosts that have held the group, and have not logged a clean stop since. Both are evidence that a host
// may be dirty.

// Log is the cluster's log, as one host sees it. The election implements it.
type Log interface {
	// Self returns this host's ID, name, address, machine and version.
	Self() Writer
	// Records returns this host's copy, which may be out of date. It does not block.
	Records() []Record
	// Changed returns a channel that is closed when the records or the leader may have changed.
	Changed() <-chan struct{}
	// Write asks the leader to commit r, or nothing if r is nil. It returns the records of that moment or a later one.
	Write(ctx context.Context, r *Record) ([]Record, error)
	// EndedClean returns the last argument of SetEndedClean on this host, which survives the process.
	EndedClean() (process string)
	// SetEndedClean notes on this host's disk that a process has ended with nothing running, although the log may still
	// have it as dirty.
	SetEndedClean(process string)
	// Fences returns the fences whose outcome is not known yet.
	Fences() fence.Board
	// IsFencingPair reports whether the cluster is a pair in the mode fence. It does not block.
	IsFencingPair() bool
}

// Members is one group of the cluster, as one host sees it. The election implements it.
type Members interface {
	// Peers returns the other hosts. It does not block, like the next three.
	Peers() []Peer
	// Scope returns the group's present state.
	Scope() Scope
	// HasLease reports whether this host has the group's lease.
	HasLease() bool
	// Outage returns how long this host had heard no leader when it was elected, beyond an ordinary failover, and how long
	// it has led since.
	Outage() (lasted, led time.Duration)
	// AwaitState blocks until this leader has applied the entries of earlier terms. Before that, its list of unreleased
	// holders may be incomplete.
	AwaitState(ctx context.Context) error

	// Ask puts a question to the member id.
	Ask(ctx context.Context, id string, q Question) (Answer, error)
	// Reserve announces that this host is fencing a member for the given time. It fails with [ErrNeeded] if
	// the quorum needs that member.
	Reserve(ctx context.Context, id string, during time.Duration) error
	// FenceFrom asks the member id to fence.
	FenceFrom(ctx context.Context, id string, o Order) error
	// ConfirmOn passes an operator's confirmation to the member that it is about.
	ConfirmOn(ctx context.Context, id string) error
	// Acquit removes a host from the group's unreleased holders, and its failure from its member record, unless it has
	// held in term or a later one.
	Acquit(ctx context.Context, id string, term uint64) error
	// ReportUnmanaged sets [Peer].Unmanaged for this host. It does not block.
	ReportUnmanaged(bool)
	// AwaitReport blocks until the log has that, or ctx is done.
	AwaitReport(ctx context.Context)
	// ForgetUnmanaged clears it for another, until that reports again.
	ForgetUnmanaged(ctx context.Context, id string) error
}

// Identity names a host, which need not be a member any more.
type Identity struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Address string `json:"address"`
}

// Peer is another member.
type Peer struct {
	Identity
	// StopFailure is the failed stop in its member record; see [Tagged].
	StopFailure string
	Held        uint64 // the last term in which it has held the group; 0 if the history has none
	Candidate   bool   // it has the group in its file
	Heard       bool   // it has acknowledged a heartbeat of this leader within detect
	Absent      bool   // it has shut down, or has been silent for longer than detect
	Unmanaged   bool   // an operator may run the service there by hand
}

// Scope describes a group on this host.
type Scope struct {
	// Addresses are the VIPs that a start would serve. A VIP of the file that another group still has is not among
	// them, or that group would take this one's service for its own, and wait for it.
	Addresses []string
	Hosts     []string // the names of the hosts that have the group
	// Unreleased lists the earlier holders that the group's log has without a clean stop.
	Unreleased []Identity
	Voters     []string // IDs, also that of a witness in a store
	Leader     string   // ID
	// Term is the group's Raft term on this host.
	Term uint64
	// Detect is the failure detection time that is in effect.
	Detect time.Duration
}

// Question asks a host what may run there.
type Question struct {
	Own   Record `json:"own,omitzero"`   // the caller's committed record, of which the callee may not know yet
	Yours Record `json:"yours,omitzero"` // the callee's record
	// Held is the group whose log has the callee as a holder without a release, if there is one.
	Held *string `json:"held,omitempty"`
	// Awaits is the group for whose stop the caller waits, if there is one.
	Awaits *string `json:"awaits,omitempty"`
	// Age is how long ago the caller began to ask. On an unmanaged host, and with Probe on any, older probes do not count.
	Age   time.Duration `json:"age,omitempty"`
	Probe bool          `json:"probe,omitempty"`
	// Leaver is the ID of a caller that shuts down. The callee then fills in only the fields of [Answer] for that case.
	Leaver string `json:"leaver,omitempty"`
	// EndsQuorum says that the quorum ends with that caller, so that a holder with fencing must stop its service while
	// the log can still record the stop.
	EndsQuorum bool `json:"deserts,omitempty"`
}

// Answer is a host's present knowledge of itself.
type Answer struct {
	// Runs is all that may run on the host, including what its record leaves out.
	Runs []Run `json:"runs,omitempty"`
	// Unprobed has the items whose state the host has not found out since its start.
	Unprobed []Run `json:"unprobed,omitempty"`
	Doubted  []Run `json:"doubted,omitempty"` // no probe within [Question].Age has found them stopped

	// These answer a member that leaves.
	Leaves   bool     `json:"leaves,omitempty"`   // the callee shuts down too
	Absent   []string `json:"absent,omitempty"`   // the IDs of the members that it knows to be down
	Stopping bool     `json:"stopping,omitempty"` // the log will soon have a stop for which this host would be fenced
}

// Order says whom to fence, and why.
type Order struct {
	Host Identity `json:"host"`
	// Term is the term of the leader that needs the proof. A fence hook gets it, together with Reason.
	Term   uint64 `json:"term"`
	Reason string `json:"reason"`
	// Tested is set if a device for that host is known to be wrong. Then only one that has passed its test will do.
	Tested bool `json:"tested,omitempty"`
	// IsNeeded reports false once another group's fence is in the log. It is nil on a member that fences for the leader.
	IsNeeded func(context.Context) bool `json:"-"`
}

// Handler is a group's end of the calls of [Members].
type Handler interface {
	// Answer says what may run on this host. It does not block.
	Answer(Question) Answer
	// FenceHere fences with this host's device, for a leader whose own attempt has failed.
	FenceHere(context.Context, Order) error
	// ConfirmHere applies an operator's confirmation that is about this host.
	ConfirmHere(context.Context) error
}
