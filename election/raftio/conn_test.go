package raftio

import (
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestTheRestOfACallIsWaitedForOnlySoLongButTheNextCallForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		c := &parts{Conn: here, timeout: Layer{Patience: time.Second}.readTimeout}
		go func() {
			for range 2 {
				time.Sleep(time.Hour)
				_, _ = there.Write([]byte{1})
				_, _ = there.Read(make([]byte, 1))
			}
		}()
		b := make([]byte, 9)
		for range 2 {
			if _, err := c.Read(b); err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			if _, err := c.Read(b); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != time.Second {
				t.Errorf("%v after %s", err, time.Since(began))
			}
			if _, err := c.Write(b[:1]); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// oneConnection is a stream layer with one caller, and a timeout that a test changes.
type oneConnection struct {
	raft.StreamLayer
	conn    net.Conn
	timeout time.Duration
}

func (o *oneConnection) Accept() (net.Conn, error) { return o.conn, nil }

func (o *oneConnection) CallTimeout() time.Duration { return o.timeout }

func TestReadTimeoutFollowsAChangeOnAnOpenConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		stream := &oneConnection{conn: here, timeout: time.Second}
		conn, err := Layer{StreamLayer: stream, Timeouts: stream}.Accept()
		if err != nil {
			t.Fatal(err)
		}
		stream.timeout = 10 * time.Second
		go func() { _, _ = there.Write([]byte{0}) }() // the type of a request, whose body never comes
		began := time.Now()
		_, err = conn.Read(make([]byte, 1))
		if took := time.Since(began); !errors.Is(err, os.ErrDeadlineExceeded) || took != stream.timeout {
			t.Errorf("%v after %s", err, took)
		}
	})
}
