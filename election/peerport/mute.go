package peerport

import (
	"errors"
	"io"
	"sync/atomic"
	"time"
)

// This file lets a drill simulate a crash of the host without stopping the daemon. A muted lane, which is one group's
// share of the port, discards all data and leaves its connections open. Closing them would tell the peers at once,
// which a host that loses power does not. The lease protocol tolerates any loss of messages, so this is safe.

var errMute = errors.New("this host is muted for a drill")

// muteTimer records until when a lane is muted. Its zero value is not muted.
type muteTimer struct{ until atomic.Pointer[time.Time] }

func (m *muteTimer) active() bool {
	until := m.until.Load()
	return until != nil && time.Now().Before(*until)
}

// Mute simulates a crash of this host in the group for d, by discarding all of
// the group's traffic in both directions. It expires without further action,
// because each connection checks the clock. A connection that lost data is
// broken afterwards.
func (l *Lane) Mute(d time.Duration) {
	until := time.Now().Add(d)
	l.mute.until.Store(&until)
}

// IsMute reports whether the lane is muted.
func (l *Lane) IsMute() bool { return l.mute.active() }

func (c *trackedConn) isMute() bool { return c.lane != nil && c.lane.IsMute() }

// Read reads from the connection. It discards the data while the lane is muted.
func (c *trackedConn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		switch {
		case err != nil:
			return n, err
		case c.isMute():
			c.broken.Store(true)
		// The stream has a gap, so nothing after it can be used.
		case c.broken.Load():
			return 0, io.ErrUnexpectedEOF
		default:
			return n, nil
		}
	}
}

// Write writes to the connection. It discards the data while the lane is muted.
func (c *trackedConn) Write(b []byte) (int, error) {
	switch {
	case c.isMute():
		c.broken.Store(true)
		return len(b), nil
	case c.broken.Load():
		return 0, io.ErrUnexpectedEOF
	}
	return c.Conn.Write(b)
}
