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
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/store"
)

// This file answers Raft's requests on behalf of the witness, a voter that is only an object in an object store. Each
// request becomes a function that takes a follower's step on the object, which [Voter.change] writes back
// conditionally.
//
// A host that acknowledges a leader promises not to vote for another for a while, and the leader's lease rests on that.
// The witness makes such a promise only in a write of a degraded leader, one that the other hosts do not answer. Two
// rules of docs/design.md follow:
//
//   - Only such a write is credited to the lease, never a response that this host has made up from its cache
//     (Rule "stored promise").
//   - The object has no clock, so a rival times the promise itself, and takes the vote only after seeing the same
//     version for 0.95 T' (Rule "stored vote"). T' is [lease.StoredDetect], a longer form of the failure detection
//     timeout T.

// Address is the witness's placeholder address in the Raft configuration.
const Address raft.ServerAddress = cluster.StoredAddress

// replica is the voter's view of the local Raft instance, see [lease.View]. Its
// methods do not block.
type replica interface {
	Term() uint64
	Voters() []raft.ServerID
	Campaigning(term uint64) bool
}

// Config configures a [Voter]. All fields but OwnLog are required.
type Config struct {
	ID       raft.ServerID  // the witness's member ID
	Key      []byte         // encrypts the object; KeySize bytes
	Register store.Register // the object
	Self     raft.ServerID  // this host
	Detect   time.Duration  // unused; T comes from Protocol
	Now      func() lease.Instant
	Protocol *lease.Protocol
	Raft     replica
	Receive  func(command any, data io.Reader) (any, error) // delivers an RPC from the witness to this host, see [lease.Guard]
	Leading  func() bool                                    // this host leads
	CaughtUp func() bool                                    // all other hosts have all committed entries
	OwnLog   func() datadir.LineageLog                      // describes this host's log; without it, the logs are not compared
	Log      *zap.Logger
}

// Voter executes this host's RPCs to the witness. It only works while
// [Voter.Run] is running.
type Voter struct {
	Config
	began lease.Instant // when this Voter was created

	changes  chan *change   // the requests for [Voter.work]; unbuffered
	ending   chan struct{}  // closed when Run returns
	running  sync.WaitGroup // the goroutines that Run waits for
	checking atomic.Bool    // a background request is in flight
	// compared is the last term in which this host has appended to the witness's log. The two logs then have the same
	// history, and need no further comparison in that term.
	compared atomic.Uint64

	mu    lease.Mutex // guards the fields below; only [Voter.work] changes them, except the last two
	seen  seen        // the last version that this host has read or written
	store figures     // how the store has answered
	vote  vote        // a vote whose promise has not been credited yet

	refreshed lease.Instant // when [Voter.Refresh] last began a read
}

// seen is the cached version of the object. It may be out of date, which is harmless for a write: that is conditional
// on version.
type seen struct {
	*object // nil if unknown
	version store.Version
	since   lease.Instant // when this host first observed the version; the wait for a promise counts from here
	fresh   lease.Instant // when this host last confirmed that it is current
	stale   bool          // a write by this host has failed since, and may have taken effect
}

func (s seen) promisedTo(id raft.ServerID) bool { return s.object != nil && s.Promised == id }

// vote is the last vote that the witness granted this host, and the write that recorded it.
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

// promise returns how long the object must be observed unchanged for a promise
// to expire: 0.95 T'.
func (v *Voter) promise(o *object) time.Duration {
	return lease.StoredPromise(max(v.Protocol.Bound(), o.Bound))
}

// renewal returns the interval between a degraded leader's writes: T'/5.
func (v *Voter) renewal() time.Duration { return lease.StoredDetect(v.Protocol.Detect()) / 5 }

// Run serves the object until ctx is done.
func (v *Voter) Run(ctx context.Context) {
	v.running.Go(func() { v.maintain(ctx) })
	v.work(ctx)
	close(v.ending) // [Voter.maintain] may be waiting for a change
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

// AppendEntries handles the request of this host as the leader. A heartbeat, or
// an empty request that matches the cached log, is answered without contacting
// the store. Such a response implies no promise.
func (v *Voter) AppendEntries(args *raft.AppendEntriesRequest) (resp raft.AppendEntriesResponse, err error) {
	resp = raft.AppendEntriesResponse{RPCHeader: v.header(), Term: args.Term}
	// The vote's promise is credited before the answer from the cache below, so that a new leader has its lease with
	// its first heartbeat.
	v.creditVote(args.Term)
	if len(args.Entries) == 0 {
		if err := v.checkReachable(); err != nil {
			return resp, err
		}
		o := v.last().object
		if args.PrevLogEntry == 0 || (o != nil && o.Term <= args.Term && o.matches(args.PrevLogEntry, args.PrevLogTerm)) {
			resp.Success = true
			return resp, nil
		}
	}
	w, err := v.change(0, func(o *object) bool {
		// The request may have waited in the queue. If this host has left its term meanwhile, it must not write.
		resp.Term = max(args.Term, o.Term, v.Raft.Term())
		// The logs are compared before the match below, which goes by index and term alone and so cannot tell two
		// histories apart.
		refuted := resp.Term == args.Term && (o.isRefutedByCall(args) || v.hasDiverged(o, args.Term))
		if refuted {
			o.adoptTerm(args.Term)
			o.forget()
		}
		resp.LastLog, _ = o.last()
		resp.Success = resp.Term == args.Term && o.matches(args.PrevLogEntry, args.PrevLogTerm)
		resp.NoRetryBackoff = !resp.Success
		if !resp.Success || len(args.Entries) == 0 {
			return refuted
		}
		o.adoptTerm(args.Term)
		o.append(args.Entries)
		o.Bound = v.Protocol.Bound()
		resp.LastLog, _ = o.last()
		// Only entries that this request has shown to match the leader's are known to be committed.
		o.compact(min(args.LeaderCommitIndex, args.PrevLogEntry+uint64(len(args.Entries))))
		return true
	})
	// The lease and the comparison count only now that the store has confirmed the write.
	if err == nil && resp.Success {
		v.creditWrite(args.Term, w)
		if len(args.Entries) > 0 {
			v.compared.Store(args.Term)
		}
	}
	return resp, err
}

// InstallSnapshot replaces the witness's log with a snapshot from this host as
// the leader.
func (v *Voter) InstallSnapshot(args *raft.InstallSnapshotRequest, data io.Reader) (resp raft.InstallSnapshotResponse, err error) {
	resp = raft.InstallSnapshotResponse{RPCHeader: v.header(), Term: args.Term}
	state, err := io.ReadAll(data)
	if err != nil {
		return resp, err
	}
	w, err := v.change(0, func(o *object) bool {
		resp.Term = max(args.Term, o.Term, v.Raft.Term())
		resp.Success = resp.Term == args.Term
		if !resp.Success {
			return false
		}
		o.adoptTerm(args.Term)
		if v.hasDiverged(o, args.Term) {
			o.forget()
		}
		o.install(snapshot{
			Index: args.LastLogIndex, Term: args.LastLogTerm, Configuration: args.Configuration, ConfigurationIndex: args.ConfigurationIndex, State: state,
		})
		return true
	})
	if err == nil && resp.Success {
		v.creditWrite(args.Term, w)
	}
	return resp, err
}

// RequestPreVote handles the request of this host as a candidate. If the
// witness's log is more up to date, the witness campaigns itself, see
// [Voter.campaign]. An unreachable store counts as a rejection.
func (v *Voter) RequestPreVote(args *raft.RequestPreVoteRequest) (resp raft.RequestPreVoteResponse) {
	resp = raft.RequestPreVoteResponse{RPCHeader: v.header(), Term: args.Term}
	ahead := false
	err := v.read(v.renewal()/10, func(o *object) {
		resp.Term = max(args.Term, o.Term)
		free := v.mayTakeVote(o, args.LastLogIndex, args.LastLogTerm)
		ahead = free && o.ahead(args.LastLogIndex, args.LastLogTerm)
		resp.Granted = free && !ahead && o.Term <= args.Term
	})
	resp.Granted = resp.Granted && err == nil
	// The campaign is outside the read, whose function runs in the goroutine that would have to perform the campaign's
	// write.
	if err == nil && ahead {
		v.campaign(args)
	}
	return resp
}

// RequestVote requests the witness's vote, and retries until it is granted or
// the election is over.
func (v *Voter) RequestVote(args *raft.RequestVoteRequest) (resp raft.RequestVoteResponse, err error) {
	resp = raft.RequestVoteResponse{RPCHeader: v.header(), Term: args.Term}
	for began := v.Now(); ; {
		w, err := v.change(v.renewal()/10, func(o *object) bool {
			resp.Term = max(args.Term, o.Term)
			resp.Peers = lease.EncodeBound(o.Bound)
			resp.Granted = o.Term < args.Term || (o.Term == args.Term && (o.Vote == "" || o.Vote == v.Self))
			resp.Granted = resp.Granted && v.Raft.Term() == args.Term && !o.ahead(args.LastLogIndex, args.LastLogTerm)
			resp.Granted = resp.Granted && v.mayTakeVote(o, args.LastLogIndex, args.LastLogTerm)
			// A repeated request gets the same vote without another write.
			if !resp.Granted || (o.Term == args.Term && o.Vote == v.Self) {
				return false
			}
			o.Term = args.Term
			o.Vote = v.Self
			// After a failure the other host is probably gone. The vote's own write then makes the promise, so that the
			// winner has a lease without a second one. In a switchover the other host answers.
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
			return resp, errStopped
		}
	}
}

// mayTakeVote reports whether this host may take the witness's vote (Rule "stored vote"): it is promised to nobody
// else, or this host has observed this exact version for longer than a promise lasts. The check runs just before a
// write is sent, and that write succeeds only on the same version.
//
// index and term are those of this host's last entry. The witness's log must list this host, unless it is older: the
// host may have joined while the store was unreachable (Rule "votes").
func (v *Voter) mayTakeVote(o *object, index, term uint64) bool {
	s := v.last()
	unchanged := s.since != 0 && v.Now().Sub(s.since) >= v.promise(o)
	free := o.Promised == "" || o.Promised == v.Self
	isEligible := o.hasMember(v.Self) || (o.hasMember(v.ID) && o.behind(index, term))
	return isEligible && (free || unchanged || leftOut(ruleObservation))
}

// noteVote records a vote, whose promise counts once this host is the leader of
// that term.
func (v *Voter) noteVote(term uint64, w written) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if w.sent != 0 {
		v.vote = vote{term, w}
	}
}

// creditVote credits the promise that came with a vote to the leader of that term. Only the first request of that
// leader shows that the election was won.
func (v *Voter) creditVote(term uint64) {
	v.mu.Lock()
	voted := v.vote
	if voted.term == term {
		v.vote = vote{}
	}
	v.mu.Unlock()
	if voted.term == term {
		v.creditWrite(term, voted.written)
	}
}

// creditWrite credits a write to the lease of term if it promised the witness's vote
// to this host.
func (v *Voter) creditWrite(term uint64, w written) {
	if w.promised != 0 {
		v.Protocol.Stored.Written(v.ID, term, w.sent, w.promised)
	}
}

var errStopped = errors.New("this host does not call the witness any more")
