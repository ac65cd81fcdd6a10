package heartbeat

import (
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
)

// This file sends heartbeat batches to one member, and matches the responses to them. A batch is one message with a
// heartbeat for each group, and a tick is the moment at which the next one is due.
//
// Responses carry no ID. They are matched by position, which is right only because at most one batch is in flight, and
// because any unexpected response ends the connection. A response that was credited to a later batch would extend a
// lease beyond the member's promise.

// peerConn is an outgoing connection for heartbeat batches. The goroutine of [Beat.run] sends, and that of
// [Beat.connect] reads the responses.
type peerConn struct {
	to        raft.ServerID // the member that has authenticated at the other end
	number    uint64        // identifies the connection to the guards; never 0, and never reused
	conn      net.Conn
	out       []byte        // the reused buffer for a batch
	missed    int           // ticks since the in-flight batch was sent
	maxMissed int           // missed ticks after which the connection is closed
	late      atomic.Bool   // the batch in flight is overdue, so the guards send their own heartbeats
	bound     time.Duration // the last bound that was sent, which the member applies to later heartbeats

	// batch is the last batch, in the order of its frame. [peerConn.send] changes it only while inFlight is false, and
	// [peerConn.readResponses] reads it only while inFlight is true.
	batch    []sentHeartbeat
	inFlight atomic.Bool // a batch is in flight
}

// sentHeartbeat is a heartbeat that was sent, with its send time.
type sentHeartbeat struct {
	lease.Heartbeat
	// guard gets the response. It is nil for an entry that only announces a bound, the longest failure detection
	// timeout that this host may use. The member answers that too, so it needs a place in the batch.
	guard Guard
}

// newPeerConn returns a connection that is closed when a batch has been unanswered for most ticks.
func newPeerConn(to raft.ServerID, conn net.Conn, most int) *peerConn {
	return &peerConn{to: to, conn: conn, maxMissed: most}
}

// sendAddress sends this host's peer address as the first frame.
func (l *peerConn) sendAddress(address string) error {
	_, err := l.conn.Write(endFrame(append(beginFrame(l.out), address...)))
	return err
}

// send sends the heartbeats that are due at now, unless the previous batch is still unanswered. It returns false if
// nothing is due or in flight.
func (l *peerConn) send(groups []group, now lease.Instant) bool {
	if l.inFlight.Load() {
		l.miss()
		return true
	}
	l.missed = 0
	l.batch = l.batch[:0]
	l.out = beginFrame(l.out)
	l.late.Store(false)
	for _, g := range groups {
		if g.isMute() {
			g.guard.Lost(l.to)
			continue
		}
		if h, ok := g.guard.Speak(l.to, now); ok {
			if h.Bound != l.bound {
				l.bound = h.Bound
				l.batch = append(l.batch, sentHeartbeat{})
				l.out = appendHeartbeat(l.out, boundName, uint64(h.Bound)) //nolint:gosec // never negative
			}
			l.batch = append(l.batch, sentHeartbeat{h, g.guard})
			l.out = appendHeartbeat(l.out, g.name, h.Term)
		}
	}
	if len(l.batch) == 0 {
		return false
	}
	// The response can arrive before Write returns.
	l.inFlight.Store(true)
	if _, err := l.conn.Write(endFrame(l.out)); err != nil {
		_ = l.conn.Close() // makes [peerConn.readResponses] return
	}
	return true
}

// miss handles a tick at which the previous batch is still unanswered.
func (l *peerConn) miss() {
	l.missed++
	// A member with many groups whose kernel has the batch is busy, and a handshake would make it busier.
	isSlow := len(l.batch) > smallBatch && l.missed < slowBatchFactor*l.maxMissed && l.delivered()
	if l.missed >= l.maxMissed && !isSlow {
		_ = l.conn.Close() // the member may be reachable on a new connection
	}
	if len(l.batch) <= smallBatch || (l.missed > 1 && !l.delivered()) {
		l.late.Store(true)
		l.repeat()
	}
}

// smallBatch is the most heartbeats that are repeated after one interval. A batch of many groups is more often late because
// a host is busy, and one RPC for each would make that worse. So it gets two intervals, and is repeated only if it may be lost.
const smallBatch = 5

// slowBatchFactor is how much longer the answer to a large batch is awaited once that has been delivered.
const slowBatchFactor = 5

// delivered reports whether the member's kernel is known to have the batch in flight.
func (l *peerConn) delivered() bool {
	tcp, ok := l.conn.(interface{ Delivered() bool })
	return ok && tcp.Delivered()
}

// urgent reports whether the batch in flight is being repeated, and the lease that it should extend is about to end. A
// lease lasts five ticks from the last acknowledged batch, which was sent one tick before this one.
func (l *peerConn) urgent() bool {
	return l.inFlight.Load() && l.late.Load() && (l.missed == 2 || l.missed == 3)
}

// repeat makes the guards send the unanswered heartbeats on other connections.
func (l *peerConn) repeat() {
	for _, a := range l.batch {
		if a.guard != nil {
			a.guard.Late(l.to)
		}
	}
}

// readResponses reads the member's responses until the connection ends.
func (l *peerConn) readResponses() {
	var in frame
	for {
		answers, err := in.read(l.conn)
		if err != nil || !l.inFlight.Load() || len(answers) != len(l.batch)*answerSize {
			return
		}
		for i, a := range l.batch {
			if a.guard == nil {
				continue
			}
			answer, ok := parseAnswer(answers[i*answerSize:])
			if !ok {
				err = errNoAnswer
			}
			a.guard.Answered(l.to, a.Heartbeat, answer, err)
			err = nil
		}
		l.inFlight.Store(false)
	}
}

var errNoAnswer = errors.New("the member has not answered the heartbeat of this group")
