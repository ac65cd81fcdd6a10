package dirtylog

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/fence"
)

// keyFences is the key of [keptFences] on this host's disk.
const keyFences = "vipd/fences"

//nolint:gochecknoglobals // never changed
var (
	apiPostFences = rpc.Endpoint[postedFences, fence.Requests]{Path: "/fences/post", Leader: true, Timeout: rpc.RetryTimeout, Detour: true}
	apiAskFences  = rpc.Endpoint[rpc.None, []fence.Request]{Path: "/fences/ask", SurvivesElection: true}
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
	cluster    *group.Group
	replicator *group.Replicator
	peers      *rpc.Peers
	background *sync.WaitGroup

	committing lease.Mutex // so that of two members that post, only the second sees the other
	saving     lease.Mutex
	kept       atomic.Pointer[keptFences]
}

func (b *fenceBoard) Posted() fence.Requests { return Fences(b.cluster.Machine.State()) }

func (b *fenceBoard) Changed() <-chan struct{} { return b.cluster.Changed.Next() }

func (b *fenceBoard) Post(ctx context.Context, by string, requests []fence.Request) (fence.Requests, error) {
	return apiPostFences.CallLeader(ctx, b.peers, postedFences{by, requests})
}

func (b *fenceBoard) Keep(requests []fence.Request) <-chan struct{} {
	// The requests are in memory first, so that peers can ask for them while the disk hangs.
	b.kept.Store(&keptFences{time.Now(), requests})
	onDisk := make(chan struct{})
	b.background.Go(func() { // the disk may hang
		defer close(onDisk)
		b.saving.Lock()
		defer b.saving.Unlock()
		// The requests are loaded under the lock, so the last write has the newest ones in whatever order the
		// goroutines run.
		text, _ := json.Marshal(b.kept.Load()) // it has nothing that could fail
		if err := b.cluster.Data.Set([]byte(keyFences), text); err != nil {
			b.cluster.Log.Debug("cannot note the requested fences", zap.Error(err))
		}
	})
	return onDisk
}

func (b *fenceBoard) Kept() ([]fence.Request, time.Duration) {
	var kept keptFences
	text, _ := b.cluster.Data.Get([]byte(keyFences))
	_ = json.Unmarshal(text, &kept) // usually there is none
	b.kept.CompareAndSwap(nil, &kept)
	return kept.Requests, max(time.Since(kept.Time), 0)
}

func (b *fenceBoard) Ask(ctx context.Context, id string) ([]fence.Request, error) {
	server, _, _ := b.cluster.Find(id)
	return apiAskFences.Call(ctx, b.peers, string(server.Address), rpc.None{})
}

func (b *fenceBoard) route(r *rpc.Router) {
	apiPostFences.Handle(r, b.commit)
	apiAskFences.Handle(r, func(context.Context, rpc.None) ([]fence.Request, error) {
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
	if b.cluster.HasLostQuorum() {
		return nil, cluster.ErrNoLeader
	}
	// The command is built from the state, so a new leader must first have applied the earlier entries.
	if err := b.replicator.AwaitState(ctx); err != nil {
		return nil, err
	}
	err := b.replicator.Commit(ctx, FencesCommand(b.cluster.Machine.State(), p.By, p.Requests))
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
