package election

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/dirtylog"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/fence"
)

// keyEndedClean is the key of [dirty.Log].EndedClean on this host's disk.
const keyEndedClean = "vipd/ended-clean"

//nolint:gochecknoglobals // never changed
var (
	apiWriteDirty = endpoint[*dirty.Record, []dirty.Record]{
		path: "/dirty/write", leader: true, timeout: retryTimeout, detour: true,
	}
	apiReserve  = endpoint[reservation, bool]{path: "/dirty/reserve", leader: true, timeout: retryTimeout, detour: true}
	apiAskDirty = endpoint[dirty.Question, dirty.Answer]{path: "/dirty/ask", survivesElection: true}
)

// reservation announces a fence, see [dirty.Reservations].
type reservation struct {
	Host   string        `json:"host"`
	Group  string        `json:"group"`
	During time.Duration `json:"during"`
}

// Dirty returns the record of the dirty hosts, and this node's group for it.
func (n *Node) Dirty() (dirty.Log, dirty.Members) { return n.host.dirty, n.dirtyMembers() }

// dirtyLog implements [dirty.Log] with the default group.
type dirtyLog struct {
	*raftGroup
	member       cluster.Member
	replicator   *replicator
	peers        *peers
	witness      *Witness
	handlers     *atomic.Pointer[Handlers]
	background   *sync.WaitGroup
	board        *fenceBoard
	reservations dirty.Reservations
}

func (l *dirtyLog) Self() dirty.Writer {
	m := l.member
	return dirty.Writer{ID: m.ID, Name: m.Name, Address: m.Address, Machine: l.local.identity.get().Machine, Version: m.Version}
}

func (l *dirtyLog) Changed() <-chan struct{} { return l.changed.wait() }

func (l *dirtyLog) Fences() fence.Board { return l.board }

func (l *dirtyLog) logged() []dirty.Record { return dirtylog.Records(l.machine.State()) }

func (l *dirtyLog) Records() []dirty.Record {
	logged := l.logged()
	return dirty.Newest(logged, l.casting.pairing.carriedBeyond(logged)...)
}

func (l *dirtyLog) Write(ctx context.Context, r *dirty.Record) ([]dirty.Record, error) {
	p := l.casting.pairing
	if err := p.awaitCarried(ctx); err != nil {
		return nil, err
	}
	for _, carried := range p.carriedBeyond(l.logged()) {
		if _, err := l.send(ctx, &carried); err != nil {
			return nil, err
		}
	}
	return l.send(ctx, r)
}

func (l *dirtyLog) send(ctx context.Context, r *dirty.Record) ([]dirty.Record, error) {
	all, err := apiWriteDirty.callLeader(ctx, l.peers, r)
	return all, translateLegacy(l.witness.noteCutOff(err))
}

// translateLegacy translates the error of a call that the other host does not know.
func translateLegacy(err error) error {
	if errors.Is(err, errLegacyPeer) {
		return dirty.ErrEarlierRelease
	}
	return err
}

func (l *dirtyLog) EndedClean() string {
	process, _ := l.data.Get([]byte(keyEndedClean)) // a missing note says nothing
	return string(process)
}

func (l *dirtyLog) SetEndedClean(process string) {
	l.background.Go(func() { // the disk may hang
		if err := l.data.Set([]byte(keyEndedClean), []byte(process)); err != nil {
			l.log.Debug("cannot note that the services have stopped", zap.Error(err))
		}
	})
}

func (l *dirtyLog) route(r *router) {
	l.board.route(r)
	apiWriteDirty.handle(r, l.commit)
	apiReserve.handle(r, func(ctx context.Context, x reservation) (bool, error) {
		hasQuorum := func(without []string) bool { return l.hasQuorumWithout(append(without, l.board.targets()...)) }
		return l.reservations.Reserve(callerOf(ctx).ID, x.Host, x.Group, x.During, hasQuorum), nil
	})
	apiAskDirty.handle(r, func(_ context.Context, q dirty.Question) (dirty.Answer, error) {
		if h := l.handlers.Load().Dirty; h != nil {
			return h.Answer(q), nil
		}
		return dirty.Answer{}, errUnsupported
	})
}

// commit runs on the leader. Its response leaves out the clean hosts that are no members, since they never go.
func (l *dirtyLog) commit(ctx context.Context, r *dirty.Record) ([]dirty.Record, error) {
	if l.hasLostQuorum() {
		return nil, cluster.ErrNoLeader
	}
	var err error
	if r == nil {
		err = l.replicator.barrier(ctx)
	} else {
		err = l.replicator.commit(ctx, dirtylog.WriteCommand(r))
	}
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(l.Records(), func(o dirty.Record) bool {
		return len(o.Runs) == 0 && !l.inConfiguration(raft.ServerID(o.ID)) && (r == nil || o.Key != r.Key)
	}), nil
}

// hasLostQuorum reports whether this leader has lost its lease for lack of answers. Raft steps down only later, and an
// entry in between would win this host the next election, whatever the priorities.
func (m *raftGroup) hasLostQuorum() bool {
	voters := m.view.Voters()
	silent := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool {
		return id == m.self || m.now().Sub(m.protocol.LastAcked(id)) < m.protocol.Length()
	})
	if 2*len(silent) < len(voters) {
		return false
	}
	_, until := m.protocol.Current() // a lease through a store outlasts its last answer by more
	return until == 0
}

// hasQuorumWithout reports whether this leader would keep its quorum if those members were switched off.
func (m *raftGroup) hasQuorumWithout(gone []string) bool {
	q, lost := m.quorumWithout(""), 0
	for _, id := range m.view.Voters() {
		if slices.Contains(gone, string(id)) && m.reachable(id) {
			lost++
		}
	}
	return lost == 0 || q.reachable-lost >= q.needed
}
