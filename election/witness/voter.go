package witness

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/store"
)

// Address is the address of the witness in raft's configuration, which wants one.
const Address raft.ServerAddress = cluster.StoredAddress

// replica is what the voter asks of the raft of this host, see [lease.View]. The methods return at once.
type replica interface {
	Term() uint64
	Voters() []raft.ServerID
	Campaigning(term uint64) bool
}

// Config is what a Voter needs. All fields are required.
type Config struct {
	ID       raft.ServerID
	Key      []byte // KeySize bytes
	Register store.Register
	Self     raft.ServerID // this host
	Detect   time.Duration // unused: T is that of Protocol
	Now      func() lease.Instant
	Protocol *lease.Protocol
	Raft     replica
	Receive  func(command any, data io.Reader) (any, error) // makes a call of the witness to this host, see [lease.Guard]
	Leading  func() bool                                    // this host leads
	CaughtUp func() bool                                    // all other hosts have all that is committed
	Log      *zap.Logger
}

// Voter answers the calls of this host to the witness. [Voter.Run] must run meanwhile.
type Voter struct {
	Config
	began lease.Instant // when this host began to call the witness

	changes  chan *change
	ending   chan struct{} // closed when Run ends
	running  sync.WaitGroup
	checking atomic.Bool // a look at the object is under way

	mu    lease.Mutex // of the fields below; only the goroutine of work changes them but vote
	seen  seen
	store figures
	vote  vote
}

// seen is a version of the object.
type seen struct {
	*object // nil: not known
	version store.Version
	since   lease.Instant // when this host first knew the version
	fresh   lease.Instant // when this host last knew that the version was the newest
	stale   bool          // a write of this host has failed since, and may have landed
}

func (s seen) promisedTo(id raft.ServerID) bool { return s.object != nil && s.Promised == id }

// vote is the last vote that the witness gave this host.
type vote struct {
	term uint64
	written
}

// New returns the voter for an object.
func New(c Config) *Voter {
	return &Voter{
		Config: c, began: c.Now(),
		changes: make(chan *change), ending: make(chan struct{}),
	}
}

// promise returns how long the object must have been seen unchanged: 0.95 T'.
func (v *Voter) promise() time.Duration { return lease.StoredPromise(v.Protocol.Bound()) }

// renewal returns the time between two writes of a degraded leader: T'/5.
func (v *Voter) renewal() time.Duration { return lease.StoredDetect(v.Protocol.Detect()) / 5 }

// Run works on the object until ctx ends.
func (v *Voter) Run(ctx context.Context) {
	v.running.Go(func() { v.keep(ctx) })
	v.work(ctx)
	close(v.ending) // keep may wait for a change
	v.running.Wait()
}

func (v *Voter) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(v.ID), Addr: []byte(Address)}
}

func (v *Voter) last() seen {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.seen
}

// AppendEntries answers the leader, which is this host. A heartbeat, or a call whose entries the
// object is known to have, is answered without a request to the store. Such an answer says nothing
// of the promise.
func (v *Voter) AppendEntries(args *raft.AppendEntriesRequest) (resp raft.AppendEntriesResponse, err error) {
	resp = raft.AppendEntriesResponse{RPCHeader: v.header(), Term: args.Term}
	v.countVote(args.Term)
	if len(args.Entries) == 0 {
		if err := v.silence(); err != nil {
			return resp, err
		}
		o := v.last().object
		if args.PrevLogEntry == 0 || o != nil && o.Term <= args.Term && o.matches(args.PrevLogEntry, args.PrevLogTerm) {
			resp.Success = true
			return resp, nil
		}
	}
	w, err := v.change(0, func(o *object) bool {
		resp.LastLog, _ = o.last()
		resp.Term = max(args.Term, o.Term, v.Raft.Term())
		resp.Success = resp.Term == args.Term && o.matches(args.PrevLogEntry, args.PrevLogTerm)
		resp.NoRetryBackoff = !resp.Success
		if !resp.Success || len(args.Entries) == 0 {
			return false
		}
		o.follow(args.Term)
		o.append(args.Entries)
		resp.LastLog, _ = o.last()
		o.compact(min(args.LeaderCommitIndex, args.PrevLogEntry+uint64(len(args.Entries))))
		return true
	})
	if err == nil && resp.Success {
		v.count(args.Term, w)
	}
	return resp, err
}

// InstallSnapshot replaces the log of the witness by a snapshot of the leader, which is this host.
func (v *Voter) InstallSnapshot(args *raft.InstallSnapshotRequest, data io.Reader) (resp raft.InstallSnapshotResponse, err error) {
	resp = raft.InstallSnapshotResponse{RPCHeader: v.header(), Term: args.Term}
	state, err := io.ReadAll(data)
	if err != nil {
		return resp, err
	}
	w, err := v.change(0, func(o *object) bool {
		resp.Term = max(args.Term, o.Term, v.Raft.Term())
		if resp.Success = resp.Term == args.Term; !resp.Success {
			return false
		}
		o.follow(args.Term)
		o.install(snapshot{args.LastLogIndex, args.LastLogTerm, args.Configuration, args.ConfigurationIndex, state})
		return true
	})
	if err == nil && resp.Success {
		v.count(args.Term, w)
	}
	return resp, err
}

// RequestPreVote answers this host, which is a candidate. If the log of the witness is ahead of that
// of this host, the witness stands itself, see stand. A store that does not answer refuses.
func (v *Voter) RequestPreVote(args *raft.RequestPreVoteRequest) (resp raft.RequestPreVoteResponse) {
	resp = raft.RequestPreVoteResponse{RPCHeader: v.header(), Term: args.Term}
	ahead := false
	err := v.look(v.renewal()/10, func(o *object) {
		resp.Term = max(args.Term, o.Term)
		free := v.free(o)
		ahead = free && o.ahead(args.LastLogIndex, args.LastLogTerm)
		resp.Granted = free && !ahead && o.Term <= args.Term
	})
	if resp.Granted = resp.Granted && err == nil; err == nil && ahead {
		v.stand(args)
	}
	return resp
}

// RequestVote asks for the vote of the witness, until it has the vote or the election is over.
func (v *Voter) RequestVote(args *raft.RequestVoteRequest) (resp raft.RequestVoteResponse, err error) {
	resp = raft.RequestVoteResponse{RPCHeader: v.header(), Term: args.Term}
	for began := v.Now(); ; {
		w, err := v.change(v.renewal()/10, func(o *object) bool {
			resp.Term = max(args.Term, o.Term)
			resp.Granted = o.Term < args.Term || o.Term == args.Term && (o.Vote == "" || o.Vote == v.Self)
			resp.Granted = resp.Granted && v.Raft.Term() == args.Term && v.free(o) && !o.ahead(args.LastLogIndex, args.LastLogTerm)
			if !resp.Granted || o.Term == args.Term && o.Vote == v.Self {
				return false
			}
			o.Term, o.Vote = args.Term, v.Self
			if !args.LeadershipTransfer {
				v.Protocol.Stored.Degrade()
			}
			return true
		})
		switch {
		case err == nil && resp.Granted:
			v.noteVote(args.Term, w)
			return resp, nil
		case err == nil && resp.Term > args.Term, v.Raft.Term() != args.Term, v.Now().Sub(began) > storeTimeout:
			return resp, err
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-v.ending:
			return resp, errEnded
		}
	}
}

// free reports whether this host may take the vote of the witness (Rule "stored vote"): nobody else
// has its promise, or this host has seen this very version for longer than a promise. It is called
// just before a write leaves.
func (v *Voter) free(o *object) bool {
	s := v.last()
	unchanged := s.since != 0 && v.Now().Sub(s.since) >= v.promise()
	return o.lists(v.Self) && (o.Promised == "" || o.Promised == v.Self || unchanged || leftOut(ruleObservation))
}

// noteVote remembers a vote, whose promise counts as soon as this host leads in that term.
func (v *Voter) noteVote(term uint64, w written) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if w.sent != 0 {
		v.vote = vote{term, w}
	}
}

// countVote lets the promise that came with a vote count for the leader of that term.
func (v *Voter) countVote(term uint64) {
	v.mu.Lock()
	voted := v.vote
	if voted.term == term {
		v.vote = vote{}
	}
	v.mu.Unlock()
	if voted.term == term {
		v.count(term, voted.written)
	}
}

// count lets a write count for the lease of term if it has said that the vote of the witness is
// promised to this host.
func (v *Voter) count(term uint64, w written) {
	if w.promised != 0 {
		v.Protocol.Stored.Written(v.ID, term, w.sent, w.promised)
	}
}

var errEnded = errors.New("this host does not call the witness any more")
