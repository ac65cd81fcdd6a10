package lease

import (
	"time"

	"github.com/hashicorp/raft"
)

// appendOrSkip sends an empty AppendEntries request only if the batched
// heartbeats cannot answer it.
func (pc *pacer) appendOrSkip(
	id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, call func() (raft.AppendEntriesResponse, error),
) (raft.AppendEntriesResponse, error) {
	if isHeartbeat(args) {
		if o := pc.awaitBatchedAck(id, target, args); !o.sendRPC {
			return o.response, o.err
		}
		return hedged(pc.hedge, call)
	}
	says := positionOf(args, pc.beat.Line(id, target))
	if pc.isUpToDate(id, says) {
		if err := pc.awaitChange(id, says); err != nil {
			return raft.AppendEntriesResponse{}, err
		}
	}
	if pc.isUpToDate(id, says) {
		return raft.AppendEntriesResponse{Term: args.Term, Success: true}, nil
	}
	resp, err := hedgedLate(pc.hedge, call)
	if err == nil && resp.Success && resp.Term == args.Term {
		pc.noteAcked(id, says)
	}
	return resp, err
}

// Every T/2 to T, Raft resends the last log position and the commit index to
// each peer, in case the peer missed them. It cannot have while heartbeat
// batches reach it on the same connection, because a restart would have broken
// that connection. Raft therefore gets the peer's cached response, delayed
// until there may be something new to send.

// ackedPosition is the log position that a peer last acknowledged in an empty
// AppendEntries request.
type ackedPosition struct {
	term, last, lastTerm, committed uint64
	line                            uint64 // ID of the heartbeat connection at that time, see [Beat]
}

func positionOf(c *raft.AppendEntriesRequest, line uint64) ackedPosition {
	return ackedPosition{c.Term, c.PrevLogEntry, c.PrevLogTerm, c.LeaderCommitIndex, line}
}

// ackValidity limits how long a response is cached, in case a fault made the
// peer lose its state.
const ackValidity = time.Minute

// isUpToDate reports whether a peer has recently acknowledged position t and has
// answered one of the last two heartbeats.
func (pc *pacer) isUpToDate(id raft.ServerID, t ackedPosition) bool {
	p := pc.heartbeatOf(id)
	if p == nil || t.line == 0 || pc.maySend(t.term) != nil {
		return false
	}
	now := pc.now()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.acked == t && now.Sub(p.ackedAt) < ackValidity && now.Sub(p.answered) < 3*pc.detect()/10
}

// noteAcked records what a peer has acknowledged.
func (pc *pacer) noteAcked(id raft.ServerID, t ackedPosition) {
	p := pc.heartbeatOf(id)
	if p == nil {
		return
	}
	now := pc.now()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.acked = t
	p.ackedAt = now
}

// awaitChange blocks while there is nothing new to send to a peer at position t: until
// the log grows, the cached response is invalidated, or ackValidity has passed.
// It returns an error if the guard is shutting down.
func (pc *pacer) awaitChange(id raft.ServerID, t ackedPosition) error {
	p := pc.heartbeatOf(id)
	now := pc.now()
	resumed := make(chan struct{})
	p.mu.Lock()
	p.resume()
	p.resumed = resumed
	wait := p.ackedAt.Add(ackValidity).Sub(now)
	invalidated := p.acked != t
	p.mu.Unlock()
	// The wakeup condition may have occurred before p.resumed was set.
	if invalidated || pc.raft.LastIndex() > t.committed || pc.attending.Load() > 0 || wait <= 0 {
		return nil
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-resumed:
		return nil
	case <-timer.C:
		return nil
	case <-pc.ending:
	case <-pc.done:
	}
	return errClosed
}

// resume wakes [pacer.awaitChange]. The caller must hold p.mu.
func (p *peerHeartbeat) resume() {
	if p.resumed != nil {
		close(p.resumed)
		p.resumed = nil
	}
}

// resume wakes [pacer.awaitChange] for all peers.
func (pc *pacer) resume() {
	pc.heartbeats.Range(func(_, kept any) bool {
		p := kept.(*peerHeartbeat) //nolint:forcetypeassert // nothing else is stored
		p.mu.Lock()
		defer p.mu.Unlock()
		p.resume()
		return true
	})
}

// Attend releases all delayed AppendEntries requests and delays no more until
// end is called. Raft notifies a member of its removal only if no other request
// to it is in flight.
func (g *Guard) Attend() (end func()) {
	g.pacer.attending.Add(1)
	g.pacer.resume()
	return func() { g.pacer.attending.Add(-1) }
}

// Journal wraps Raft's log store and notifies the guard when the log grows.
type Journal struct {
	raft.LogStore
	Guard *Guard
}

// StoreLogs writes entries to the log.
func (j *Journal) StoreLogs(logs []*raft.Log) error {
	defer j.Guard.pacer.resume()
	return j.LogStore.StoreLogs(logs)
}
