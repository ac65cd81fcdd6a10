package cutover

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/vipd/vipd/election/trust"
)

// Before its cutover, the master asks each backup whether that is ready, and has it call back. Neither has a
// certificate yet, so the question goes to the peer port in plain text: these five bytes, which TLS rejects as a
// record header, and the caller's own port. Only a host outside any cluster answers, and it calls only the caller.
const question = "back?"

// callBackTimeout is shorter than the time that the peer port allows for a handshake.
const callBackTimeout = 3 * time.Second

// Answer is what the master learns about a backup.
type Answer struct {
	Name    string        `json:"name"`
	Detect  time.Duration `json:"detect_ns"`
	Witness bool          `json:"witness"`
	// Unfinished says that keepalived runs there, or may return.
	Unfinished bool `json:"unfinished"`
	// CallBackFailure says why it cannot connect to the caller's peer port; "" if it can.
	CallBackFailure string `json:"call_back_failure"`

	// Member says that the host is in a cluster. Such a host does not answer, so [Ask] sets nothing else.
	Member bool `json:"-"`
}

// Wire is the [trust.Wire] of a daemon, which also answers the master's question.
type Wire struct {
	trust.Wire
	Dial     func(ctx context.Context, address string) (net.Conn, error)
	Describe func() Answer
}

// Server answers a question, and hands any other connection on.
func (w Wire) Server(ctx context.Context, conn net.Conn, keys trust.Keys) (net.Conn, trust.Peer, error) {
	if keys.Member != nil {
		return w.Wire.Server(ctx, conn, keys)
	}
	start := make([]byte, len(question))
	n, _ := io.ReadFull(conn, start) // the handshake meets the same error
	if string(start) != question {
		return w.Wire.Server(ctx, replayed{conn, io.MultiReader(bytes.NewReader(start[:n]), conn)}, keys)
	}
	w.answer(ctx, conn)
	return nil, trust.Peer{}, trust.ErrGone
}

func (w Wire) answer(ctx context.Context, conn net.Conn) {
	var port uint16
	caller, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	if err != nil || binary.Read(conn, binary.BigEndian, &port) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, callBackTimeout)
	defer cancel()
	a := w.Describe()
	back, err := w.Dial(ctx, netip.AddrPortFrom(caller.Addr(), port).String())
	if err == nil {
		_ = back.Close() // nothing was sent
	} else {
		a.CallBackFailure = err.Error()
	}
	_ = json.NewEncoder(conn).Encode(a) // the caller reports a failure
}

// replayed is a connection whose first bytes are read again.
type replayed struct {
	net.Conn
	reader io.Reader
}

func (r replayed) Read(b []byte) (int, error) { return r.reader.Read(b) }

// Ask asks the daemon at backup. own is this host's peer port, on which Ask listens meanwhile unless a daemon does.
func Ask(ctx context.Context, own netip.AddrPort, backup string) (a Answer, _ error) {
	if listener, err := new(net.ListenConfig).Listen(ctx, "tcp", own.String()); err == nil {
		defer listener.Close()
	}
	err := call(ctx, own.Addr(), backup, func(conn net.Conn) error {
		if conn.RemoteAddr().String() == own.String() {
			return errors.New("that is this host")
		}
		_, err := conn.Write(binary.BigEndian.AppendUint16([]byte(question), own.Port()))
		if err == nil {
			err = json.NewDecoder(io.LimitReader(conn, 1<<12)).Decode(&a)
		}
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return errUnanswered
		}
		return err
	})
	if !errors.Is(err, errUnanswered) {
		return a, err
	}
	err = call(ctx, own.Addr(), backup, func(conn net.Conn) error {
		// Only a member has a certificate for a host that wants to join. Nothing is sent to it.
		config := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{trust.Join}} //nolint:gosec // see above
		if tls.Client(conn, config).HandshakeContext(ctx) != nil {
			return errors.New("another program or an unsupported release of vipd listens on " + backup)
		}
		a = Answer{Member: true}
		return nil
	})
	return a, err
}

var errUnanswered = errors.New("the question was not answered")

// call connects from own, as the daemon will.
func call(ctx context.Context, own netip.Addr, address string, talk func(net.Conn) error) error {
	const timeout = 5 * time.Second
	dialer := net.Dialer{Timeout: timeout, LocalAddr: &net.TCPAddr{IP: own.AsSlice(), Zone: own.Zone()}}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(timeout + callBackTimeout)); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })() // it may be closed by then
	return talk(conn)
}
