package lease

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/internal/wait"
)

// pacer saves CPU time on an idle leader. It holds back Raft's empty AppendEntries requests and answers them from the
// batched heartbeats, see [Beat]. The pacer has no access to the [Protocol], so its synthetic responses cannot extend a
// lease: only [Guard.recordResponse] counts a response, and only a real one from the peer.
type pacer struct {
	detect  func() time.Duration
	now     func() Instant
	maySend func(term uint64) error // fails if this member must not send as the leader of term
	raft    replica
	beat    Beat
	hedge   *hedge
	ending  <-chan struct{} // see [Guard.End]
	done    <-chan struct{} // see [Guard.Close]

	heartbeats sync.Map     // raft.ServerID → *peerHeartbeat
	attending  atomic.Int32 // see [Guard.Attend]
	wakeRaft   wait.Signal  // see callAgain
}

// appendCall sends AppendEntries over the network.
type appendCall func(raft.ServerID, raft.ServerAddress, *raft.AppendEntriesRequest) (raft.AppendEntriesResponse, error)

// peerHeartbeat is the heartbeat state for one peer. A heartbeat is included in
// each batch as long as Raft keeps calling AppendEntries; each call returns
// what the batches have learned in the meantime.
type peerHeartbeat struct {
	mu       sync.Mutex
	target   raft.ServerAddress
	request  raft.AppendEntriesRequest // Raft's last request; Term is 0 if Raft wants no heartbeats
	began    Instant                   // when Raft made that request
	returned Instant                   // when a success was last reported to Raft
	answered Instant                   // send time of the last acknowledged heartbeat
	outcome  chan outcome              // completes Raft's pending call; nil if there is none
	acked    ackedPosition             // see repeat.go
	ackedAt  Instant
	resumed  chan struct{} // closed when there may be news for the peer; nil if no call waits
}

// outcome is the result of Raft's pending call. If [outcome.sendRPC] is set, the
// request must be sent as a regular RPC instead.
type outcome struct {
	response raft.AppendEntriesResponse
	err      error
	sendRPC  bool
}

// ackReportInterval is the minimum time between acknowledgements passed to Raft. Raft steps down 0.95 T after the last
// one that it saw, which must not be before the lease from a later one expires. Heartbeats leave every 0.15 T, so Raft
// sees every second acknowledgement.
func (pc *pacer) ackReportInterval() time.Duration {
	return promiseFor(pc.detect()) - LengthFor(pc.detect())
}

// awaitBatchedAck delegates one of Raft's heartbeats to the batches. It blocks
// until there is a result for Raft.
func (pc *pacer) awaitBatchedAck(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest) outcome {
	now := pc.now()
	done := make(chan outcome, 1)
	kept, _ := pc.heartbeats.LoadOrStore(id, new(peerHeartbeat))
	p := kept.(*peerHeartbeat) //nolint:forcetypeassert // nothing else is stored
	p.mu.Lock()
	// A call of an earlier term must not replace the request of the present one.
	if p.request.Term > args.Term {
		p.mu.Unlock()
		return outcome{sendRPC: true}
	}
	p.complete(outcome{sendRPC: true}) // complete an earlier term's pending call
	p.target = target
	p.request = *args
	p.began = now
	p.outcome = done
	p.mu.Unlock()
	// The call is registered by now, so that lost can complete it.
	if pc.beat.Line(id, target) == 0 {
		pc.lost(id)
	} else {
		pc.wakeRaft.Send()
	}
	select {
	case o := <-done:
		return o
	case <-pc.ending:
	case <-pc.done:
	}
	pc.lost(id)
	return outcome{err: errClosed}
}

// callAgain makes Raft issue its next heartbeat as soon as a batched one
// returns. Otherwise Raft sleeps for a random time before each, which wakes the
// process separately for every peer of every group.
func (pc *pacer) callAgain() {
	for {
		select {
		case <-pc.wakeRaft:
			pc.raft.CallAgain()
		case <-pc.done:
			return
		}
	}
}

// complete completes Raft's pending call, if any. The caller must hold p.mu.
func (p *peerHeartbeat) complete(o outcome) {
	if p.outcome != nil {
		p.outcome <- o
		p.outcome = nil
	}
}

// invalidate makes Raft contact the peer directly, because the peer may have
// missed something or Raft may no longer be the leader. The caller must hold
// p.mu.
func (p *peerHeartbeat) invalidate() {
	p.acked = ackedPosition{}
	p.resume()
	p.complete(outcome{sendRPC: true})
}

// succeed completes Raft's pending call with Success. The caller must hold
// p.mu.
func (p *peerHeartbeat) succeed(now Instant) {
	if p.outcome != nil {
		p.returned = now
		p.complete(outcome{response: raft.AppendEntriesResponse{Term: p.request.Term, Success: true}})
	}
}

// report passes the peer's last acknowledgement to Raft, if it has not been
// reported yet. Raft measures the time since the last contact from then. The
// caller must hold p.mu.
func (p *peerHeartbeat) report(now Instant) {
	if p.answered > p.returned {
		p.succeed(now)
	}
}

// heartbeatOf returns a peer's heartbeat state, or nil if it has none.
func (pc *pacer) heartbeatOf(id raft.ServerID) *peerHeartbeat {
	kept, _ := pc.heartbeats.Load(id)
	p, _ := kept.(*peerHeartbeat)
	return p
}

// due returns the term of the heartbeat to a peer, 0 if none is due.
func (pc *pacer) due(id raft.ServerID, now Instant) uint64 {
	term := pc.wantedTerm(id, now)
	if term != 0 && pc.maySend(term) != nil {
		pc.lost(id) // Raft gets the error when it sends the request itself
		return 0
	}
	return term
}

// wantedTerm returns the term for which raft wants heartbeats to a peer, 0 if it wants none.
func (pc *pacer) wantedTerm(id raft.ServerID, now Instant) uint64 {
	p := pc.heartbeatOf(id)
	if p == nil {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := p.outcome == nil && now.Sub(max(p.returned, p.began)) > 4*pc.detect() // Raft has stopped sending
	if term := p.request.Term; term != 0 && !idle && pc.raft.Leading(term) {
		return term
	}
	p.request.Term = 0
	p.invalidate()
	return 0
}

// recordResponse records a response. It reports a failure to Raft immediately, and a
// success once per ackReportInterval.
func (pc *pacer) recordResponse(id raft.ServerID, h Heartbeat, a Answer, err error) {
	p := pc.heartbeatOf(id)
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.request.Term != h.Term:
	case err != nil || !a.Success || a.Term != h.Term:
		p.invalidate()
	default:
		p.answered = h.Sent
		if h.Sent.Sub(p.returned) >= pc.ackReportInterval() {
			p.succeed(h.Sent)
		}
	}
}

// late resends an unanswered heartbeat using call, see [Guard.Late].
func (pc *pacer) late(member raft.ServerID, call appendCall) {
	p := pc.heartbeatOf(member)
	now := pc.now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.request.Term == 0 {
		return
	}
	p.report(now)
	select {
	case <-pc.ending:
		return
	default:
	}
	target := p.target
	request := p.request
	pc.hedge.attempts.Go(func() {
		if resp, err := call(member, target, &request); err == nil {
			pc.recordResponse(member, Heartbeat{Term: request.Term, Sent: now}, Answer{Term: resp.Term, Success: resp.Success}, nil)
		}
	})
}

// lost makes Raft contact member directly, see [Guard.Lost]. The last acknowledgement is reported first, since
// invalidate would complete the pending call without it.
func (pc *pacer) lost(member raft.ServerID) {
	p := pc.heartbeatOf(member)
	now := pc.now()
	if p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.report(now)
		p.invalidate()
	}
}
