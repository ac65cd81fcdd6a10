package switchover

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/election/rpc"
)

// This file has the voters write for a planned election while the holder still serves. Each reserves the election's
// term, and can then vote in it without its disk, see [lease.Ballot.Reserve]. Once the history has the term's holder, each
// settles by itself: it stores its true term and vote. Any sooner, those writes would delay a start that needs a commit.

// reservationLifetime is how long a member waits for the election. A holder that takes longer to stop its service gets
// an election with writes.
const reservationLifetime = 30 * time.Second

// reserve reserves a term on this member. It fails on a disk that hangs.
func (m *Disks) reserve(ctx context.Context, term uint64) error {
	if err := raftio.CheckTerm(term+1, m.group.Raft.CurrentTerm()); err != nil {
		return err
	}
	return m.awaitWrite(ctx, func() error {
		defer m.reserved.Send() // also if the caller has given up
		return m.group.Ballot.Reserve(term)
	})
}

// SettleLoop settles each reservation that is no longer needed, until ctx is done. It may block on a hung disk.
func (m *Disks) SettleLoop(ctx context.Context) {
	expiry := time.NewTimer(reservationLifetime) // for one that a restart has passed on
	defer expiry.Stop()
	for {
		// The channel is taken before the state is read, so that no change in between is missed.
		changed := m.group.Changed.Next()
		term := m.group.Ballot.Reserved()
		if term == 0 {
			changed = nil
		} else if m.group.Machine.State().History.Last().Term >= term {
			m.Settle(term)
			continue
		}
		select {
		case <-changed:
		case <-m.reserved:
			expiry.Reset(reservationLifetime)
		case <-expiry.C:
			m.Settle(term)
		case <-ctx.Done():
			return
		}
	}
}

// Settle is [lease.Ballot.Settle]. A failure only leaves a later term on the disk.
func (m *Disks) Settle(upTo uint64) {
	if err := m.group.Ballot.Settle(upTo); err != nil {
		m.group.Log.Debug("the reserved term stays on the disk", zap.Error(err))
	}
}

// SettleNow settles any reservation. It fails on a disk that hangs.
func (m *Disks) SettleNow(ctx context.Context) error {
	if m.group.Ballot.Reserved() == 0 {
		return nil
	}
	return m.awaitWrite(ctx, func() error { return m.group.Ballot.Settle(math.MaxUint64) })
}

// turnout is what the leader has heard of the voters' reservations for one election.
type turnout struct {
	voters []raft.ServerID

	mu      sync.Mutex
	answers map[raft.ServerID]error // nil for a member that has reserved the term
}

// askVoters has all hosts with a vote reserve a term, until ctx is done. It does not wait for them. A member of an
// earlier release makes a test write instead, and writes again when it votes.
func (m *Disks) askVoters(ctx context.Context, term uint64) *turnout {
	t := &turnout{voters: m.group.View.Voters(), answers: make(map[raft.ServerID]error)}
	for _, id := range t.voters {
		server, _, _ := m.group.Find(string(id))
		switch {
		case id == m.group.Self:
			m.background.Go(func() { t.note(id, m.reserve(ctx, term)) })
		case !lease.IsStored(id):
			m.background.Go(func() {
				err := apiWrite.Call(ctx, m.peers, string(server.Address), writeRequest{Reserve: term})
				if rpc.IsOutOfSockets(err) { // this host can't ask, and should hand over all the more
					err = nil
				}
				t.note(id, err)
			})
		}
	}
	return t
}

func (t *turnout) note(id raft.ServerID, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.answers[id] = err
}

// answer returns whether a member has answered, and its error.
func (t *turnout) answer(id raft.ServerID) (answered bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	err, answered = t.answers[id]
	return answered, err
}

// quorum reports whether enough voters have reserved the term and are idle, or else whether that may change. A voter that is no host
// has no disk to wait for. It counts once the hosts in contact have answered, since those vote sooner than a store.
func (t *turnout) quorum(reachable, isIdle func(raft.ServerID) bool) (isReady, isOpen bool) {
	missing := len(t.voters)/2 + 1
	stored := 0
	awaited := 0
	absent := 0
	for _, id := range t.voters {
		switch answered, err := t.answer(id); {
		case err != nil:
		case lease.IsStored(id):
			stored++
		case answered && isIdle(id):
			missing--
		case reachable(id):
			awaited++
		default:
			absent++
		}
	}
	isReady = missing <= 0 || (awaited == 0 && missing <= stored)
	return isReady, missing <= stored+awaited+absent
}
