package dirtylog

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file gives package dirty its storage: one record for each host, in the default group's log. A host is dirty
// while its record says that a service may run there. A new holder starts the service only when all other hosts are
// clean or fenced.
//
// The rule is to mark, then read (docs/design.md, "The service"). A holder commits its own record, and reads the others
// as of that commit or later, so of two hosts that do so, at least one sees the other. That is why [Log.Write] returns
// the records from the leader. This host's own copy may be out of date.
//
// The hosts of a pair can lose the end of their log in a takeover. They then carry their records outside the log, and
// this file merges those in.

// keyEndedClean is the key under which this host's disk names the last process that has stopped all its services.
const keyEndedClean = "vipd/ended-clean"

//nolint:gochecknoglobals // never changed
var (
	apiWriteDirty = rpc.Endpoint[*dirty.Record, []dirty.Record]{
		Path: "/dirty/write", Leader: true, Timeout: rpc.RetryTimeout, Detour: true,
	}
	// ReserveCall asks the leader of the cluster whether a host may be fenced without costing the quorum.
	ReserveCall = rpc.Endpoint[Reservation, bool]{Path: "/dirty/reserve", Leader: true, Timeout: rpc.RetryTimeout, Detour: true}
	apiAskDirty = rpc.Endpoint[dirty.Question, dirty.Answer]{Path: "/dirty/ask", SurvivesElection: true}
)

// Reservation announces a fence to the cluster's leader. The leader counts the host as gone meanwhile, or two groups
// could each switch off a host that the other's quorum needs.
type Reservation struct {
	Host   string        `json:"host"`   // the ID of the member to be fenced
	Group  string        `json:"group"`  // the name of the group that fences it
	During time.Duration `json:"during"` // how long the fence may take
}

// Log implements [dirty.Log] with the default group.
type Log struct {
	group        *group.Group // the default group
	version      string       // of this host
	pair         carrier
	replicator   *group.Replicator
	peers        *rpc.Peers
	witness      cutOffWatcher
	handler      func() dirty.Handler // answers the peers' questions; returns nil if the host has none
	background   *sync.WaitGroup      // takes the writes that may hang with the disk
	board        *fenceBoard          // the fences whose outcome is not known yet
	reservations dirty.Reservations   // those that this host has granted as the leader; only in memory
}

// NewLog returns the records in the log of the default group g. version is that of this host's vipd, handler returns
// nil if the host has none, and background takes the goroutines that may hang with the disk.
func NewLog(
	g *group.Group,
	replicator *group.Replicator,
	peers *rpc.Peers,
	version string,
	pairing carrier,
	witness cutOffWatcher,
	handler func() dirty.Handler,
	background *sync.WaitGroup,
) *Log {
	return &Log{
		group:      g,
		replicator: replicator,
		peers:      peers,
		version:    version,
		pair:       pairing,
		witness:    witness,
		handler:    handler,
		background: background,
		board:      &fenceBoard{cluster: g, replicator: replicator, peers: peers, background: background},
	}
}

// carrier is this host's part in a pair, whose hosts carry their records past a takeover.
type carrier interface {
	// CarriedBeyond returns the carried records that are newer than those of the log.
	CarriedBeyond(logged []dirty.Record) []dirty.Record
	// AwaitCarried returns an error unless this host knows what its peer carries.
	AwaitCarried(ctx context.Context) error
	// Mode returns the mode of the pair, or "" in any other cluster.
	Mode() pair.Mode
}

// cutOffWatcher is the witness of the default group, which knows of a leader that this host cannot reach.
type cutOffWatcher interface {
	// NoteCutOff returns err, or a more specific error if there is such a leader.
	NoteCutOff(err error) error
}

// Self returns the fields that identify this host in its record.
func (l *Log) Self() dirty.Writer {
	return dirty.Writer{
		ID:      string(l.group.Self),
		Name:    l.group.Name,
		Address: l.group.Address.String(),
		Machine: l.group.Host.Identity.Get().Machine,
		Version: l.version,
	}
}

// Changed returns a channel that is closed when the records or the leader may have changed.
func (l *Log) Changed() <-chan struct{} { return l.group.Changed.Next() }

// Fences returns the requests for fences whose outcome is not known yet.
func (l *Log) Fences() fence.Board { return l.board }

// IsFencingPair reports whether the cluster is a pair in the mode fence. It does not block.
func (l *Log) IsFencingPair() bool { return l.pair.Mode() == pair.Fence }

// logged returns the records in this host's copy of the replicated state.
func (l *Log) logged() []dirty.Record { return Records(l.group.Machine.State()) }

// Records returns this host's copy of the records, which may be out of date. It includes those that the hosts of a pair
// carry, and does not block.
func (l *Log) Records() []dirty.Record {
	logged := l.logged()
	return dirty.Newest(logged, l.pair.CarriedBeyond(logged)...)
}

// Write has the leader commit r, or nothing if r is nil, and returns the records as of that moment or later. Write
// first commits the records that the hosts of a pair carry, since a host that the log has lost would look clean.
func (l *Log) Write(ctx context.Context, r *dirty.Record) ([]dirty.Record, error) {
	if err := l.pair.AwaitCarried(ctx); err != nil {
		return nil, err
	}
	for _, carried := range l.pair.CarriedBeyond(l.logged()) {
		if _, err := l.send(ctx, &carried); err != nil {
			return nil, err
		}
	}
	return l.send(ctx, r)
}

// send makes one such request to the leader.
func (l *Log) send(ctx context.Context, r *dirty.Record) ([]dirty.Record, error) {
	all, err := apiWriteDirty.CallLeader(ctx, l.peers, r)
	return all, l.witness.NoteCutOff(err)
}

// EndedClean returns the last argument of SetEndedClean on this host, or "".
func (l *Log) EndedClean() string {
	process, _ := l.group.Data.Get([]byte(keyEndedClean)) // a missing note says nothing
	return string(process)
}

// SetEndedClean notes on the disk that a process has stopped all its services, for a next one that finds the record
// still dirty. It does not wait for the write: without the note, that process inherits the record, which is safe.
func (l *Log) SetEndedClean(process string) {
	l.background.Go(func() { // the disk may hang
		if err := l.group.Data.Set([]byte(keyEndedClean), []byte(process)); err != nil {
			l.group.Log.Debug("cannot note that the services have stopped", zap.Error(err))
		}
	})
}

// Route registers the peer calls of the host.
func (l *Log) Route(r *rpc.Router) {
	l.board.route(r)
	apiWriteDirty.Handle(r, l.commit)
	ReserveCall.Handle(r, func(ctx context.Context, x Reservation) (bool, error) {
		hasQuorum := func(without []string) bool { return l.group.HasQuorumWithout(append(without, l.board.targets()...)) }
		return l.reservations.Reserve(rpc.CallerOf(ctx).ID, x.Host, x.Group, x.During, hasQuorum), nil
	})
	apiAskDirty.Handle(r, func(_ context.Context, q dirty.Question) (dirty.Answer, error) {
		if h := l.handler(); h != nil {
			return h.Answer(q), nil
		}
		return dirty.Answer{}, rpc.ErrUnsupported
	})
}

// commit serves [Log.Write] on the leader. Even a mere read goes through the log, since a deposed leader would answer
// with stale records. The response leaves out the clean hosts that are no members, because their records are never
// deleted and it would grow without limit.
func (l *Log) commit(ctx context.Context, r *dirty.Record) ([]dirty.Record, error) {
	// An entry that only this host has would win it the next election, whatever the priorities.
	if l.group.HasLostQuorum() {
		return nil, cluster.ErrNoLeader
	}
	var err error
	if r == nil {
		err = l.replicator.BarrierNow(ctx)
	} else {
		err = l.replicator.CommitNow(ctx, WriteCommand(r))
	}
	if err != nil {
		return nil, err
	}
	// The records are read only after the commit: mark, then read.
	return slices.DeleteFunc(l.Records(), func(o dirty.Record) bool {
		return len(o.Runs) == 0 && !l.group.InConfiguration(raft.ServerID(o.ID)) && (r == nil || o.Key != r.Key)
	}), nil
}
