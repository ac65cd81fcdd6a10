package beat

import (
	"errors"
	"net"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
)

// line is an outgoing connection for heartbeat batches. At most one batch is in
// flight.
type line struct {
	to     raft.ServerID
	number uint64 // see [Beat.Line]
	conn   net.Conn
	out    []byte
	missed int // ticks since the in-flight batch was sent
	most   int // missed ticks after which the connection is closed
	late   atomic.Bool

	// asked is the last batch. It is owned by [line.listen] while the batch is in
	// flight, and by [line.send] otherwise.
	asked []asked
	busy  atomic.Bool // a batch is in flight
}

// asked is a heartbeat that was sent.
type asked struct {
	lease.Heartbeat
	guard Guard
}

func newLine(to raft.ServerID, conn net.Conn, most int) *line {
	return &line{to: to, conn: conn, most: most}
}

// greet sends this host's peer address as the first frame.
func (l *line) greet(address string) error {
	_, err := l.conn.Write(seal(append(begin(l.out), address...)))
	return err
}

// send sends the heartbeats that are due at now. It returns false if none is.
func (l *line) send(groups []group, now lease.Instant) bool {
	if l.busy.Load() {
		l.miss()
		return true
	}
	l.missed, l.asked, l.out = 0, l.asked[:0], begin(l.out)
	l.late.Store(false)
	for _, g := range groups {
		if g.isMute() {
			g.guard.Lost(l.to)
			continue
		}
		if h, ok := g.guard.Speak(l.to, now); ok {
			l.asked = append(l.asked, asked{h, g.guard})
			l.out = appendHeartbeat(l.out, g.name, h.Term)
		}
	}
	if len(l.asked) == 0 {
		return false
	}
	l.busy.Store(true)
	if _, err := l.conn.Write(seal(l.out)); err != nil {
		_ = l.conn.Close() // makes [line.listen] return
	}
	return true
}

// miss handles a tick at which the previous batch is still unanswered.
func (l *line) miss() {
	l.late.Store(true)
	if l.missed++; l.missed == l.most {
		_ = l.conn.Close() // the member may be reachable on a new connection
	}
	for _, a := range l.asked {
		a.guard.Late(l.to)
	}
}

// listen reads the member's responses until the connection ends.
func (l *line) listen() {
	var in frame
	for {
		answers, err := in.read(l.conn)
		if err != nil || !l.busy.Load() || len(answers) != len(l.asked)*answerSize {
			return
		}
		for i, a := range l.asked {
			answer, ok := answerIn(answers[i*answerSize:])
			if !ok {
				err = errNoAnswer
			}
			a.guard.Answered(l.to, a.Heartbeat, answer, err)
			err = nil
		}
		l.busy.Store(false)
	}
}

var errNoAnswer = errors.New("the member has not answered the heartbeat of this group")
