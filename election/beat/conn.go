package beat

import (
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
)

// peerConn is an outgoing connection for heartbeat batches. At most one batch is in
// flight.
type peerConn struct {
	to        raft.ServerID
	number    uint64 // see [Beat.Line]
	conn      net.Conn
	out       []byte
	missed    int // ticks since the in-flight batch was sent
	maxMissed int // missed ticks after which the connection is closed
	late      atomic.Bool
	bound     time.Duration // the last that was sent

	// batch is the last batch. It is owned by [peerConn.readResponses] while the batch is in
	// flight, and by [peerConn.send] otherwise.
	batch    []sentHeartbeat
	inFlight atomic.Bool // a batch is in flight
}

// sentHeartbeat is a heartbeat that was sent.
type sentHeartbeat struct {
	lease.Heartbeat
	guard Guard // nil for a bound
}

func newPeerConn(to raft.ServerID, conn net.Conn, most int) *peerConn {
	return &peerConn{to: to, conn: conn, maxMissed: most}
}

// sendAddress sends this host's peer address as the first frame.
func (l *peerConn) sendAddress(address string) error {
	_, err := l.conn.Write(endFrame(append(beginFrame(l.out), address...)))
	return err
}

// send sends the heartbeats that are due at now. It returns false if none is.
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
	l.inFlight.Store(true)
	if _, err := l.conn.Write(endFrame(l.out)); err != nil {
		_ = l.conn.Close() // makes [peerConn.readResponses] return
	}
	return true
}

// miss handles a tick at which the previous batch is still unanswered.
func (l *peerConn) miss() {
	l.missed++
	if l.missed == l.maxMissed {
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

// delivered reports whether the member's kernel is known to have the batch in flight.
func (l *peerConn) delivered() bool {
	tcp, ok := l.conn.(interface{ Delivered() bool })
	return ok && tcp.Delivered()
}

// urgent reports whether the batch in flight is being repeated, and the lease that it should extend is about to end.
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
