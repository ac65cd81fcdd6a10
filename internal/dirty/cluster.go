package dirty

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/fence"
)

// Log is the cluster's log, as one host sees it. The election implements it.
type Log interface {
	// Self returns this host's ID, name, address, machine and version.
	Self() Writer
	// Records returns this host's copy, which may be out of date. It does not block.
	Records() []Record
	// Changed returns a channel that is closed when the records or the leader may have changed.
	Changed() <-chan struct{}
	// Write asks the leader to commit r, or nothing if r is nil. It returns the records of that moment or a later one,
	// or [ErrEarlierRelease].
	Write(ctx context.Context, r *Record) ([]Record, error)
	// EndedClean returns the last argument of SetEndedClean on this host, which survives the process.
	EndedClean() (process string)
	SetEndedClean(process string)
	// Fences returns the fences whose outcome is not known yet.
	Fences() fence.Board
}

// Members is one group of the cluster, as one host sees it. The election implements it. Calls to a member fail with
// [ErrEarlierRelease] if it does not know them.
type Members interface {
	// Peers returns the other hosts. It does not block, like the next two.
	Peers() []Peer
	Scope() Scope
	// Outage returns how long this host had heard no leader when it was elected, beyond an ordinary failover, and how long
	// it has led since.
	Outage() (lasted, led time.Duration)
	// AwaitState blocks until this leader has applied the entries of earlier terms.
	AwaitState(ctx context.Context) error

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
	Version     string
	StopFailure string // from its member record
	Held        uint64 // the last term in which it has held the group; 0 if the history has none
	Candidate   bool   // it has the group in its file
	Heard       bool   // it has acknowledged a heartbeat of this leader within detect
	Absent      bool   // it has shut down, or has been silent for longer than detect
	Paused      bool
	Unmanaged   bool // an operator may run the service there by hand; 0.6.0 and earlier do not say
}

// Scope describes a group on this host.
type Scope struct {
	Claimed    []string // the VIPs, sorted; a group that ends gives them up only after its stop
	Bound      []string // those of them that a start would serve
	Hosts      []string // the names of the hosts that have the group
	Unreleased []Identity
	Voters     []string // IDs, also that of a witness in a store
	Leader     string   // ID
	Term       uint64
	Detect     time.Duration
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
	// Leaver is the ID of a caller that shuts down, and EndsQuorum says that the quorum ends with it; see [Group.Leave].
	Leaver     string `json:"leaver,omitempty"`
	EndsQuorum bool   `json:"deserts,omitempty"`
}

// Answer is a host's present knowledge of itself.
type Answer struct {
	Runs     []Run `json:"runs,omitempty"`
	Unprobed []Run `json:"unprobed,omitempty"`
	Doubted  []Run `json:"doubted,omitempty"` // no probe within [Question].Age has found them stopped

	// These answer a member that leaves.
	Leaves   bool     `json:"leaves,omitempty"`
	Absent   []string `json:"absent,omitempty"`   // IDs, see [Peer]
	Stopping bool     `json:"stopping,omitempty"` // the log will soon have a stop for which this host would be fenced
}

// Order says whom to fence, and why.
type Order struct {
	Host   Identity `json:"host"`
	Term   uint64   `json:"term"`
	Reason string   `json:"reason"`
	// Tested is set if a device for that host is known to be wrong. Then only one that has passed its test will do.
	Tested bool `json:"tested,omitempty"`
	// IsNeeded reports false once another group's fence is in the log. It is nil on a member that fences for the leader.
	IsNeeded func(context.Context) bool `json:"-"`
}

// Handler is a group's end of the calls of [Members].
type Handler interface {
	Answer(Question) Answer
	FenceHere(context.Context, Order) error
	ConfirmHere(context.Context) error
}
