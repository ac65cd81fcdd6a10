package records

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/dirtylog"
	"github.com/vipd/vipd/election/internal/group"
	"github.com/vipd/vipd/election/internal/rpc"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/fence"
)

// keyEndedClean is the key of [dirty.Log].EndedClean on this host's disk.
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

// Reservation announces a fence, see [dirty.Reservations].
type Reservation struct {
	Host   string        `json:"host"`
	Group  string        `json:"group"`
	During time.Duration `json:"during"`
}

// Log implements [dirty.Log] with the default group.
type Log struct {
	group        *group.Group
	version      string // of this host
	pair         carrier
	replicator   *group.Replicator
	peers        *rpc.Peers
	witness      cutOffWatcher
	handler      func() dirty.Handler // returns nil if the host has none
	background   *sync.WaitGroup
	board        *fenceBoard
	reservations dirty.Reservations
}

// NewLog returns the records in the log of the default group g. version is that of this host's vipd, handler returns
// nil if the host has none, and background takes the goroutines that may hang with the disk.
func NewLog(
	g *group.Group,
	replicator *group.Replicator,
	peers *rpc.Peers,
	version string,
	pair carrier,
	witness cutOffWatcher,
	handler func() dirty.Handler,
	background *sync.WaitGroup,
) *Log {
	return &Log{
		group:      g,
		replicator: replicator,
		peers:      peers,
		version:    version,
		pair:       pair,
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
}

// cutOffWatcher is the witness of the default group, which knows of a leader that this host cannot reach.
type cutOffWatcher interface {
	// NoteCutOff returns err, or a more specific error if there is such a leader.
	NoteCutOff(err error) error
}

// Self implements [dirty.Log].
func (l *Log) Self() dirty.Writer {
	return dirty.Writer{
		ID:      string(l.group.Self),
		Name:    l.group.Name,
		Address: l.group.Address.String(),
		Machine: l.group.Host.Identity.Get().Machine,
		Version: l.version,
	}
}

// Changed implements [dirty.Log].
func (l *Log) Changed() <-chan struct{} { return l.group.Changed.Next() }

// Fences implements [dirty.Log].
func (l *Log) Fences() fence.Board { return l.board }

func (l *Log) logged() []dirty.Record { return dirtylog.Records(l.group.Machine.State()) }

// Records implements [dirty.Log]. It includes the records that the hosts of a pair carry.
func (l *Log) Records() []dirty.Record {
	logged := l.logged()
	return dirty.Newest(logged, l.pair.CarriedBeyond(logged)...)
}

// Write implements [dirty.Log]. It first commits the records that the hosts of a pair carry.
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

func (l *Log) send(ctx context.Context, r *dirty.Record) ([]dirty.Record, error) {
	all, err := apiWriteDirty.CallLeader(ctx, l.peers, r)
	return all, translateLegacy(l.witness.NoteCutOff(err))
}

// translateLegacy translates the error of a call that the other host does not know.
func translateLegacy(err error) error {
	if errors.Is(err, rpc.ErrLegacyPeer) {
		return dirty.ErrEarlierRelease
	}
	return err
}

// EndedClean implements [dirty.Log].
func (l *Log) EndedClean() string {
	process, _ := l.group.Data.Get([]byte(keyEndedClean)) // a missing note says nothing
	return string(process)
}

// SetEndedClean implements [dirty.Log].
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

// commit runs on the leader. Its response leaves out the clean hosts that are no members, since they never go.
func (l *Log) commit(ctx context.Context, r *dirty.Record) ([]dirty.Record, error) {
	if l.group.HasLostQuorum() {
		return nil, cluster.ErrNoLeader
	}
	var err error
	if r == nil {
		err = l.replicator.Barrier(ctx)
	} else {
		err = l.replicator.Commit(ctx, dirtylog.WriteCommand(r))
	}
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(l.Records(), func(o dirty.Record) bool {
		return len(o.Runs) == 0 && !l.group.InConfiguration(raft.ServerID(o.ID)) && (r == nil || o.Key != r.Key)
	}), nil
}
