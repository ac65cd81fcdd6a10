package lab

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Ports of vipd: for its peers, and in some labs for load balancers.
const (
	PeerPort  = 7600
	ProbePort = 7610
)

// Garbage is callers that keep to no protocol, until Stop.
type Garbage struct {
	Calls  atomic.Int64 // connections made
	ctx    context.Context
	cancel context.CancelFunc
	all    sync.WaitGroup
	failed error // read only after all.Wait
}

// speech uses one connection. The caller closes the connection when speech returns.
type speech func(ctx context.Context, c net.Conn)

// SendGarbage lets this machine, a host or the client, disturb a port of vipd on another host.
// Several connections each send random bytes, frames that claim to be huge, huge frames, a message
// byte by byte, or nothing at all. More connections stay half open. At the port for the peers the tunnel
// of the relay gets greetings and packets as well.
func (h *Host) SendGarbage(to *Host, port uint16) *Garbage {
	dial := func(network string) func(context.Context) (net.Conn, error) {
		return func(ctx context.Context) (c net.Conn, err error) {
			err = h.ns.within(func() error {
				c, err = (&net.Dialer{Timeout: time.Second}).DialContext(ctx, network, fmt.Sprintf("%s:%d", to.Address, port))
				return err
			})
			return c, err
		}
	}
	n := startGarbage(dial("tcp"), []speech{randomBytes, hugeClaim, hugeFrame, slowly("vipd\x00\x00\x10\x00" + strings.Repeat("{", 4096)), silence, silence})
	n.all.Go(func() {
		if err := knock(n.ctx, h.ns, to.Address, port); err != nil {
			n.failed = err
		}
	})
	if port == PeerPort {
		n.all.Go(func() { n.call(n.ctx, dial("udp"), GuessTunnel) })
	}
	return n
}

// GuessTunnel sends into the tunnel of a relay, with a key that it guesses: the greeting of a holder of
// a late term, and a packet for the floating address.
func GuessTunnel(_ context.Context, c net.Conn) {
	const greeting, term = 0x88b5, 1 << 40
	header := append(make([]byte, 4, 64), 0, 0, 0, 0)
	rand.Read(header[4:7])                                      // the key (RFC 7348 §5)
	header[0] = 1 << 3                                          // the key is valid
	header = append(header, 2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2) // any two hosts
	hello := binary.BigEndian.AppendUint16(slices.Clone(header), greeting)
	hello = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(hello, 2<<32), term)
	packet := binary.BigEndian.AppendUint16(header, 0x0800)
	packet = append(packet, 0x45, 0, 0, 28, 0, 0, 0, 0, 64, 17, 0, 0, 10, 11, 12, 99, 42, 159, 241, 126, 0, 9, 0, 9, 0, 8, 0, 0)
	_, _ = c.Write(hello) // nobody answers
	_, _ = c.Write(packet)
}

// SendGarbageLocally does the same at the socket of vipd for its commands.
func (h *Host) SendGarbageLocally() *Garbage {
	return startGarbage(func(ctx context.Context) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", filepath.Join(h.Dir, "vipd.sock"))
	}, []speech{
		randomBytes, say("GET /" + strings.Repeat("x", 1<<20)), say("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 9999999999\r\n\r\n"),
		slowly("GET / HTTP/1.1\r\nHost: " + strings.Repeat("x", 4096)), silence, silence,
	})
}

func startGarbage(dial func(context.Context) (net.Conn, error), speeches []speech) *Garbage {
	ctx, cancel := context.WithCancel(context.Background())
	n := &Garbage{ctx: ctx, cancel: cancel}
	for _, speak := range speeches {
		for range 3 {
			n.all.Go(func() { n.call(ctx, dial, speak) })
		}
	}
	return n
}

// call makes connections again and again, at most some twenty a second.
func (n *Garbage) call(ctx context.Context, dial func(context.Context) (net.Conn, error), speak speech) {
	for ctx.Err() == nil {
		if c, err := dial(ctx); err == nil {
			n.Calls.Add(1)
			_ = c.SetDeadline(time.Now().Add(10 * time.Second))
			unblock := context.AfterFunc(ctx, func() { c.Close() })
			speak(ctx, c)
			unblock()
			c.Close()
		}
		Pause(ctx, 50*time.Millisecond)
	}
}

// Stop ends the calls and closes the connections. The error says why some of the calls could not be
// made.
func (n *Garbage) Stop() error {
	n.cancel()
	n.all.Wait()
	return n.failed
}

func randomBytes(_ context.Context, c net.Conn) {
	var block [1 << 16]byte
	rand.Read(block[:]) // never fails, see its documentation
	_, _ = c.Write(block[:])
}

// hugeClaim sends the start of a frame of 4 GiB.
func hugeClaim(_ context.Context, c net.Conn) {
	_, _ = c.Write(append([]byte("vipd\xff\xff\xff\xff"), make([]byte, 1<<20)...))
}

// hugeFrame sends a huge frame with the correct length and a body of valid JSON.
func hugeFrame(_ context.Context, c net.Conn) {
	body := `{"protocol":"` + strings.Repeat("x", 4<<20) + `"}`
	_, _ = c.Write(append(binary.BigEndian.AppendUint32([]byte("vipd"), uint32(len(body))), body...))
}

func say(words string) speech {
	return func(_ context.Context, c net.Conn) { _, _ = c.Write([]byte(words)) }
}

func slowly(words string) speech {
	return func(ctx context.Context, c net.Conn) {
		for i := range words {
			if _, err := c.Write([]byte{words[i]}); err != nil || ctx.Err() != nil {
				return
			}
			Pause(ctx, 100*time.Millisecond)
		}
	}
}

// silence keeps the connection open until the other side closes it.
func silence(_ context.Context, c net.Conn) { _, _ = c.Read(make([]byte, 1)) }
