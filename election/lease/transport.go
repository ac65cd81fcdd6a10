package lease

import (
	"errors"
	"io"
	"sync"
	"syscall"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/wait"
)

// This file has the [Guard], and the plumbing that makes it a transport for Raft. It ensures two things on which the
// lease rules in guard.go rely:
//
//   - Raft gets incoming RPCs only from the guard, and one at a time. So each response belongs to the request being
//     handled, and no acknowledgement can overtake a vote.
//   - Each AppendEntries request that is sent passes through [Guard.append], which pairs the response with the send
//     time of that very request. The lease counts from that time.

// wire is the transport underneath the guard: TCP, or a simulated one.
type wire interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

// replica is the guard's view of the local Raft instance. [View] implements it, and describes the methods. Only Forget
// and CallAgain may block.
type replica interface {
	ownRaft
	Campaigning(term uint64) bool
	Leading(term uint64) bool
	LastIndex() uint64
	LastEntry() (index, term uint64)
	Snapshot() (index, term uint64)
	IsPast(index, term uint64) bool
	Forget(index uint64) error
	CallAgain()
}

// Guard is the transport given to Raft. It wraps the real transport and passes
// only the RPCs that the protocol allows. The methods that enforce the rules
// are in guard.go. The rest is in this file, campaign.go (elections), hedge.go
// (hedged requests), snapshot.go (snapshot workarounds), pacer.go (suppressed
// heartbeats), and incoming.go and slow_disk.go (requests that wait for a disk).
type Guard struct {
	wire     wire      // the real transport; closed by Close
	protocol *Protocol // decides what may pass
	raft     replica   // the instance whose transport this is
	campaign *campaign // staggers the candidates, so that the best one wins
	stages   stages    // times the steps of an election, for diagnostics
	hedge    hedge     // repeats a slow request on a second connection
	pacer    *pacer    // answers Raft's heartbeats from the results of the batched ones
	log      *zap.Logger

	// serial is held from before Raft sees an incoming RPC until its response has passed the rules.
	serial Mutex
	// responses receives Raft's response to that RPC. One channel is enough, since there is only one RPC at a time.
	// serial guards the field.
	responses chan raft.RPCResponse
	// following tells [Guard.HearNow] whose heartbeats it may acknowledge without Raft.
	following following
	// writes maps a peer's raft.ServerID to the time.Duration of [Guard.WriteTime].
	writes sync.Map
	// storing maps it to the [Instant] at which the entries that it has not answered yet were first sent.
	storing sync.Map
	// progress maps a peer's raft.ServerID to the uint64 index of the last entry that it has acknowledged. Raft keeps
	// its own copy private.
	progress sync.Map
	// snapshots maps a peer's raft.ServerID to the [snapshotProgress] of the last snapshot that was sent to it.
	snapshots sync.Map
	// ahead gets the term of a peer for which this holder must raise its own, see raise.go.
	ahead     chan uint64
	turns     chan raft.RPC                  // the incoming RPCs, each when its turn has come; unbuffered
	calls     chan raft.RPC                  // the RPCs that Raft may see; unbuffered
	reminders chan raft.AppendEntriesRequest // a heartbeat that was answered without Raft, for Raft to see
	ending    chan struct{}                  // closed by End
	done      chan struct{}                  // closed by Close
	once      sync.Once                      // makes Close idempotent
	workers   sync.WaitGroup                 // the goroutines that Close waits for
}

var (
	_ raft.Transport   = (*Guard)(nil)
	_ raft.WithPreVote = (*Guard)(nil)
	_ raft.WithClose   = (*Guard)(nil)
)

var errClosed = errors.New("transport closed")

// NewGuard returns a guard that enforces p. It takes ownership of w, but not of
// beat. To shut down, call End, then shut down Raft, which calls Close, and
// then call Drain.
func NewGuard(w wire, p *Protocol, own replica, ranking Ranking, beat Beat, log *zap.Logger) *Guard {
	g := &Guard{
		wire: w, protocol: p, raft: own, campaign: newCampaign(p, ranking), hedge: hedgeFor(p.Detect), log: log,
		responses: make(chan raft.RPCResponse, 1), calls: make(chan raft.RPC), ending: make(chan struct{}), done: make(chan struct{}),
		reminders: make(chan raft.AppendEntriesRequest, 1), turns: make(chan raft.RPC), ahead: make(chan uint64, 1),
	}
	g.hedge.crowd = ranking.Crowd
	g.pacer = &pacer{
		detect: p.Detect, now: p.now, maySend: p.maySend, raft: own, beat: beat, hedge: &g.hedge, ending: g.ending, done: g.done, wakeRaft: wait.NewSignal(),
	}
	g.workers.Go(g.takeRequests)
	g.workers.Go(g.serve)
	g.workers.Go(g.pacer.callAgain)
	return g
}

// header returns the header for a response that the guard makes in Raft's place.
func (g *Guard) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(g.protocol.self), Addr: []byte(g.wire.LocalAddr())}
}

// AppendEntries sends a request. An empty one is skipped if the batched
// heartbeats can answer it, and is hedged otherwise. Raft reuses its request
// and response structs, and an abandoned attempt may still access them, so the
// attempts work on copies.
func (g *Guard) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (err error) {
	own := *args
	call := func() (raft.AppendEntriesResponse, error) { return g.append(id, target, &own) }
	switch {
	case len(own.Entries) > 0:
		g.askForLease(id, target, own)
		*resp, err = g.awaitStored(id, own.Term, call)
	case IsStored(id): // heartbeat batches do not reach an object store
		*resp, err = hedged(&g.hedge, call)
	default:
		*resp, err = g.pacer.appendOrSkip(id, target, &own, call)
	}
	if err == nil && g.isStaleResponse(own.Term, resp.Term) {
		return errStaleTerm
	}
	if err == nil && g.holdsAgainst(id, own.Term, resp.Term) {
		return errPeerAhead
	}
	// A heartbeat carries no log position.
	if has := own.PrevLogEntry + uint64(len(own.Entries)); err == nil && resp.Success && resp.Term == own.Term && has > 0 {
		g.progress.Store(id, has)
	}
	return err
}

// askForLease sends a heartbeat beside entries of a leader that nobody has acknowledged yet. The peer answers those only
// after its write, and Raft's own first heartbeat comes T/10 to T/5 after the election.
func (g *Guard) askForLease(id raft.ServerID, target raft.ServerAddress, entries raft.AppendEntriesRequest) {
	if acknowledgedIn, _ := g.protocol.Current(); acknowledgedIn == entries.Term || IsStored(id) {
		return
	}
	heartbeat := raft.AppendEntriesRequest{RPCHeader: entries.RPCHeader, Term: entries.Term}
	g.hedge.attempts.Go(func() { _, _ = g.append(id, target, &heartbeat) }) // Raft learns the rest from its own request
}

var errStaleTerm = errors.New("this member does not lead any more in the term of the call")

// isStaleResponse reports whether a response with a later term arrived after this member
// stopped being the leader of term. Raft must not see it: this member may have
// been re-elected, and because of [View.CallAgain] Raft would step down again.
func (g *Guard) isStaleResponse(term, answered uint64) bool {
	return answered > term && !g.raft.Leading(term)
}

// AppendEntriesPipeline is unsupported, so that every acknowledgement passes
// through [Guard.append] (Rule "send time").
func (g *Guard) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// Matched returns a peer's match index, the last entry that it is known to
// have, or 0 if unknown.
func (g *Guard) Matched(id raft.ServerID) uint64 {
	has, _ := g.progress.Load(id)
	index, _ := has.(uint64)
	return index
}

// Receive handles an RPC that this member issues on behalf of an object-store
// witness, as if it had come from the network. It blocks until the RPC is
// answered.
func (g *Guard) Receive(command any, data io.Reader) (any, error) {
	return g.handleSerially(raft.RPC{Command: command, Reader: data})
}

// pass hands an RPC to Raft and waits for the response. The caller must hold
// [Guard.serial].
type pass func(call raft.RPC, command any) (any, error)

func (g *Guard) pass(call raft.RPC, command any) (any, error) {
	select {
	case g.calls <- raft.RPC{Command: command, Reader: call.Reader, RespChan: g.responses}:
	case <-g.done:
		return nil, errClosed
	}
	select {
	case a := <-g.responses:
		return a.Response, a.Error
	case <-g.done:
		g.responses = make(chan raft.RPCResponse, 1) // Raft may still respond on the old channel
		return nil, errClosed
	}
}

// Consumer returns the channel on which Raft receives the permitted RPCs.
func (g *Guard) Consumer() <-chan raft.RPC { return g.calls }

// LocalAddr returns the address of this member.
func (g *Guard) LocalAddr() raft.ServerAddress { return g.wire.LocalAddr() }

// EncodePeer serializes an address for an RPC.
func (g *Guard) EncodePeer(id raft.ServerID, addr raft.ServerAddress) []byte {
	return g.wire.EncodePeer(id, addr)
}

// DecodePeer is the inverse of EncodePeer.
func (g *Guard) DecodePeer(b []byte) raft.ServerAddress {
	stallPoint() // Raft calls DecodePeer between checking a request's term and responding
	return g.wire.DecodePeer(b)
}

// End interrupts all delayed outgoing RPCs, which would otherwise block Raft's
// shutdown.
func (g *Guard) End() { close(g.ending) }

// Close stops serving RPCs and closes the underlying transport. Pending RPCs
// fail. Close is idempotent.
func (g *Guard) Close() error {
	var err error
	g.once.Do(func() {
		close(g.done)
		g.workers.Wait()
		err = g.wire.Close()
	})
	return err
}

// Drain waits for abandoned hedged attempts. Call it after Raft has shut down
// and the connections are closed.
func (g *Guard) Drain() { g.hedge.attempts.Wait() }

// isBroken reports whether err means that the connection was closed, as happens
// to a pooled connection when the peer restarts. Timeouts do not count.
func isBroken(err error) bool {
	if err == nil || isTimeout(err) {
		return false
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

func isTimeout(err error) bool {
	var timeout interface{ Timeout() bool }
	return errors.As(err, &timeout) && timeout.Timeout()
}
