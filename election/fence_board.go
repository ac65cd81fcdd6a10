package election

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/dirtylog"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/fence"
)

// keyFences is the key of [keptFences] on this host's disk.
const keyFences = "vipd/fences"

//nolint:gochecknoglobals // never changed
var (
	apiPostFences = endpoint[postedFences, fence.Requests]{path: "/fences/post", leader: true, timeout: retryTimeout, detour: true}
	apiAskFences  = endpoint[none, []fence.Request]{path: "/fences/ask", survivesElection: true}
)

type postedFences struct {
	By       string          `json:"by"`
	Requests []fence.Request `json:"requests"`
}

type keptFences struct {
	Time     time.Time       `json:"time"`
	Requests []fence.Request `json:"requests"`
}

// fenceBoard implements [fence.Board] with the default group.
type fenceBoard struct {
	cluster    *raftGroup
	replicator *replicator
	peers      *peers
	background *sync.WaitGroup

	committing lease.Mutex // so that of two members that post, only the second sees the other
	saving     lease.Mutex
	kept       atomic.Pointer[keptFences]
}

func (b *fenceBoard) Posted() fence.Requests { return dirtylog.Fences(b.cluster.machine.State()) }

func (b *fenceBoard) Changed() <-chan struct{} { return b.cluster.changed.wait() }

func (b *fenceBoard) Post(ctx context.Context, by string, requests []fence.Request) (fence.Requests, error) {
	all, err := apiPostFences.callLeader(ctx, b.peers, postedFences{by, requests})
	return all, translateLegacy(err)
}

func (b *fenceBoard) Keep(requests []fence.Request) <-chan struct{} {
	b.kept.Store(&keptFences{time.Now(), requests})
	onDisk := make(chan struct{})
	b.background.Go(func() { // the disk may hang
		defer close(onDisk)
		b.saving.Lock()
		defer b.saving.Unlock()
		text, _ := json.Marshal(b.kept.Load()) // it has nothing that could fail
		if err := b.cluster.data.Set([]byte(keyFences), text); err != nil {
			b.cluster.log.Debug("cannot note the requested fences", zap.Error(err))
		}
	})
	return onDisk
}

func (b *fenceBoard) Kept() ([]fence.Request, time.Duration) {
	var kept keptFences
	text, _ := b.cluster.data.Get([]byte(keyFences))
	_ = json.Unmarshal(text, &kept) // usually there is none
	b.kept.CompareAndSwap(nil, &kept)
	return kept.Requests, max(time.Since(kept.Time), 0)
}

func (b *fenceBoard) Ask(ctx context.Context, id string) ([]fence.Request, error) {
	server, _, _ := b.cluster.find(id)
	return apiAskFences.call(ctx, b.peers, string(server.Address), none{})
}

func (b *fenceBoard) route(r *router) {
	apiPostFences.handle(r, b.commit)
	apiAskFences.handle(r, func(context.Context, none) ([]fence.Request, error) {
		if kept := b.kept.Load(); kept != nil {
			return kept.Requests, nil
		}
		return nil, nil
	})
}

// commit runs on the leader.
func (b *fenceBoard) commit(ctx context.Context, p postedFences) (fence.Requests, error) {
	b.committing.Lock()
	defer b.committing.Unlock()
	if b.cluster.hasLostQuorum() {
		return nil, cluster.ErrNoLeader
	}
	if err := b.replicator.awaitState(ctx); err != nil {
		return nil, err
	}
	err := b.replicator.commit(ctx, dirtylog.FencesCommand(b.cluster.machine.State(), p.By, p.Requests))
	return b.Posted(), err
}

// targets returns the IDs of the hosts that may yet be switched off.
func (b *fenceBoard) targets() (ids []string) {
	for _, requests := range b.Posted() {
		for _, r := range requests {
			ids = append(ids, r.Host)
		}
	}
	return ids
}
