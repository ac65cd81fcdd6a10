package peerport

import (
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/trust"
)

// A silence needs nobody to end it, and what was said in it never arrives, not even later.
func TestWhatIsSaidInASilenceNeverArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lane := &Lane{Port: &Port{open: make(map[net.Conn]trust.Peer)}}
		ends := func() (*trackedConn, net.Conn) {
			here, there := net.Pipe()
			conn := lane.track(here, func() {})
			conn.lane = lane
			return conn, there
		}
		idle, _ := ends()
		spoken, other := ends()
		go func() { _, _ = io.WriteString(other, "before") }()
		text := make([]byte, 6)
		if n, err := spoken.Read(text); string(text[:n]) != "before" || err != nil {
			t.Fatalf("read %q, %v", text[:n], err)
		}

		lane.Mute(3 * time.Second)
		if n, err := spoken.Write([]byte("lost")); n != 4 || err != nil { // nobody reads at the other end
			t.Errorf("in a silence Write returns %d, %v", n, err)
		}
		if _, err := lane.Connect(t.Context(), "10.11.12.5:7600", trust.Members, trust.Keys{}); !errors.Is(err, errMute) {
			t.Errorf("a silent host connects: %v", err)
		}
		go func() {
			_, _ = io.WriteString(other, "in it")
			time.Sleep(4 * time.Second)
			_, _ = io.WriteString(other, "after")
		}()
		if n, err := spoken.Read(text); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("after the silence Read returns %q, %v", text[:n], err)
		}
		if _, err := spoken.Write([]byte("more")); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("after the silence Write returns %v", err)
		}
		if lane.mute.active() || idle.broken.Load() {
			t.Error("the silence has no end, or has broken a connection on which nothing was lost")
		}
	})
}
