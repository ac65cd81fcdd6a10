package rpc

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"os"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// DefaultPort is the peer port for addresses that do not specify one.
const DefaultPort = 7600

const (
	// MaxBody limits the bytes of a request or a response.
	MaxBody = 64 << 10
	maxHops = 3 // requests to reach the leader, including redirects
)

// Client sends RPCs with a given set of credentials. Its methods run on every
// host.
type Client struct {
	group    *group.Group
	port     *peerport.Lane
	protocol string
	keys     trust.Keys
	idle     *idleConns
	Via      string // the address of the member through which to reach others; empty for none
}

// leaderUnreachableError means that a member redirected to the leader, but the leader is
// unreachable from this host.
type leaderUnreachableError struct{ error }

func (e *leaderUnreachableError) Error() string {
	return "the leader does not answer this host: " + e.error.Error()
}

// Hint says what to check.
func (e *leaderUnreachableError) Hint() string {
	return "all hosts must reach each other on the port of vipd (TCP), not only the one that was named; if the leader was lost just now, repeat the command"
}

// Unwrap returns the cause.
func (e *leaderUnreachableError) Unwrap() error { return e.error }

// CallLeader calls the host at from and follows redirects to the leader, with
// at most maxHops requests.
func (c Client) CallLeader(ctx context.Context, from string, r Route, in, out any) error {
	address := from
	for range maxHops {
		err := c.Call(ctx, address, r, in, out)
		if _, silent := errors.AsType[*UnreachableError](err); silent && address != from {
			return &leaderUnreachableError{err}
		}
		var next redirect
		if !errors.As(err, &next) {
			return err
		}
		address = string(next)
	}
	return cluster.ErrNoLeader
}

// Call makes one request to the host at address, and decodes the response into out. It follows no redirect.
func (c Client) Call(ctx context.Context, address string, r Route, in, out any) error {
	address, err := WithPort(address)
	if err != nil {
		return err
	}
	ctx, cancel := c.CallContext(ctx, address, r)
	defer cancel()
	to := link{address: address, own: c.keys.Member}
	// Only a member's direct connections are shared. While a drill has muted this host, the dial fails at once.
	mayShare := c.protocol == trust.Members && c.Via == "" && !c.port.IsMute()
	var conn *http.ClientConn
	if mayShare {
		conn = c.idle.take(to)
	}
	isNew := conn == nil
	if isNew {
		if conn, err = c.connect(ctx, address); err != nil {
			return err
		}
	}
	// Unlike an http.Transport, a ClientConn does not report this step to the caller's trace.
	if trace := httptrace.ContextClientTrace(ctx); trace != nil && trace.GotConn != nil {
		trace.GotConn(httptrace.GotConnInfo{Reused: !isNew})
	}
	err = post(ctx, conn, address, r, in, out)
	if silent, ok := errors.AsType[*UnreachableError](err); ok {
		silent.accepted = isNew
	}
	if err == nil && mayShare {
		c.idle.put(to, conn)
	} else {
		_ = conn.Close()
	}
	return err
}

// connect opens a new connection for requests.
func (c Client) connect(ctx context.Context, address string) (*http.ClientConn, error) {
	var accepted atomic.Bool
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return c.Dial(WhenConnected(ctx, func() { accepted.Store(true) }), address)
	}
	conn, err := (&http.Transport{DialContext: dial}).NewClientConn(ctx, "http", address)
	if err != nil {
		return nil, failure(ctx, &UnreachableError{address: address, err: err, accepted: accepted.Load()})
	}
	return conn, nil
}

// post makes one request over conn.
func post(ctx context.Context, conn *http.ClientConn, address string, r Route, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+r.Path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := conn.RoundTrip(request)
	if err != nil {
		return failure(ctx, &UnreachableError{address: address, err: err})
	}
	defer response.Body.Close()
	return decode(response, out)
}

// failure returns the error of a call that got no response.
func failure(ctx context.Context, silent *UnreachableError) error {
	if refused, ok := errors.AsType[*peerport.RefusedError](silent.err); ok {
		return refused
	}
	if ctx.Err() != nil {
		silent.err = context.Cause(ctx)
	}
	if errors.Is(silent.err, cluster.ErrNoLeader) { // see watchLeader
		return cluster.ErrNoLeader
	}
	return silent
}

// CallTimeout limits an RPC that needs at most a few commits.
const CallTimeout = 2 * group.CommitTimeout

// CallContext returns the context for one RPC, which expires after the route's
// timeout. It is also cancelled when this host learns of a new leader other
// than the callee: the response may never come, and the new leader does not
// know the request. Routes with SurvivesElection are exempt, because the old
// leader responds after stepping down or the response does not depend on the
// leader.
func (c Client) CallContext(ctx context.Context, address string, r Route) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	end := func() { cancel(nil) }
	switch r.Timeout {
	case NoTimeout:
	case RetryTimeout:
		go c.limitRetry(ctx, cancel, address, r)
	default:
		limit := time.AfterFunc(CallTimeout, func() { cancel(context.DeadlineExceeded) })
		end = func() {
			limit.Stop()
			cancel(nil)
		}
	}
	if c.protocol == trust.Members && !r.SurvivesElection {
		go c.watchLeader(ctx, cancel, address)
	}
	return ctx, end
}

// limitRetry cancels an RPC with [RetryTimeout] when its caller should try again. A call to the leader goes on, as long
// as a commit may take, while that member stays in contact in the same term. It has then not lost its power and is only
// slow, so a repetition would add another handshake and another commit to its work.
func (c Client) limitRetry(ctx context.Context, cancel context.CancelCauseFunc, address string, r Route) {
	defer cancel(context.DeadlineExceeded)
	g := c.group
	term := g.View.Term()
	end := time.Now().Add(group.CommitTimeout)
	isOnlySlow := func() bool {
		heard, _ := g.Protocol.LastHeard()
		inContact := g.View.Leading(term) || g.Now().Sub(heard) < g.Detect()
		return r.Leader && inContact && g.LeaderAddress() == address && g.View.Term() == term
	}
	pause := group.BriefTimeout + 2*g.Detect()
	for wait.Sleep(ctx, pause) && time.Now().Before(end) && isOnlySlow() {
		pause = g.Detect() / 2
	}
}

// watchLeader cancels an RPC when the leader changes, unless the new leader is
// the host at address.
func (c Client) watchLeader(ctx context.Context, cancel context.CancelCauseFunc, address string) {
	was := c.group.LeaderAddress()
	if c.group.Changed.Until(ctx, func() bool {
		now := c.group.LeaderAddress()
		return now != "" && now != was && now != address
	}) {
		cancel(cluster.ErrNoLeader)
	}
}

// UnreachableError means that an address did not respond.
type UnreachableError struct {
	address  string
	err      error
	accepted bool // the host's kernel has accepted a connection for this call
}

// Error names the address and the cause.
func (e *UnreachableError) Error() string {
	return fmt.Sprintf("cannot reach %s: %v", e.address, e.Cause())
}

// Cause returns the underlying error, without the addresses that a dial error
// repeats.
func (e *UnreachableError) Cause() error {
	if errors.Is(e.err, context.DeadlineExceeded) {
		return os.ErrDeadlineExceeded // users need not know which timeout expired
	}
	dial, ok := errors.AsType[*net.OpError](e.err)
	if !ok || dial.Op != "dial" {
		return e.err
	}
	if call, ok := errors.AsType[*os.SyscallError](dial); ok {
		return call.Err
	}
	return dial.Err
}

// Hint says what to check.
func (e *UnreachableError) Hint() string {
	if e.accepted && errors.Is(e.Cause(), os.ErrDeadlineExceeded) {
		return "the port is open, but vipd there has not answered in time; is either host overloaded or paused?"
	}
	return "is vipd running there, and is the port open between the hosts?"
}

// Dial opens an authenticated connection. A member's connection to itself stays in the process.
func (c Client) Dial(ctx context.Context, address string) (net.Conn, error) {
	if c.protocol == trust.Members && address == c.group.Address.String() {
		return c.port.Inside(string(c.group.Self))
	}
	ctx, cancel := context.WithTimeout(ctx, peerport.HandshakeTimeout)
	defer cancel()
	if c.Via != "" {
		ctx = context.WithValue(ctx, viaKey{}, c.Via)
	}
	return c.port.Connect(ctx, address, c.protocol, c.keys)
}

// ErrUnknownCall says that the other host does not know the path of a call.
var ErrUnknownCall = hint.New("that host runs an earlier version of vipd, which does not support this request", "install the same version on all hosts")

func decode(response *http.Response, out any) error {
	body, err := io.ReadAll(io.LimitReader(response.Body, MaxBody))
	if err != nil {
		return err
	}
	if response.StatusCode == http.StatusNotFound {
		return ErrUnknownCall
	}
	if response.StatusCode != http.StatusOK {
		var r refusal
		if json.Unmarshal(body, &r) != nil {
			return fmt.Errorf("unexpected answer %s", response.Status)
		}
		return r.err()
	}
	if _, empty := out.(*None); empty {
		return nil
	}
	return json.Unmarshal(body, out)
}

// WithPort adds the default port to a bare address.
func WithPort(address string) (string, error) {
	if a, err := netip.ParseAddrPort(address); err == nil {
		return a.String(), nil
	}
	a, err := netip.ParseAddr(address)
	if err != nil {
		return "", cluster.Unknown(fmt.Sprintf("%q is not an address", address), "give a member's own address, for example 10.11.12.4 or 10.11.12.4:7600")
	}
	return netip.AddrPortFrom(a, DefaultPort).String(), nil
}
