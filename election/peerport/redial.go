package peerport

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// This file keeps a brief network outage from costing the lease, by dialling a member again and again while the first
// attempt hangs. T is the failure detection timeout. It only affects how soon a connection exists; each one still
// passes the usual handshake.

// redialer connects to one member as soon as a brief outage ends. TCP repeats a lost SYN only after a second,
// and backs off on the established connections, so only a new SYN can save the lease.
//
// While the dials to a member hang, one of them at a time sends further SYNs. Once any dial gets through,
// the others start again. A member that stays silent gets no further SYNs.
type redialer struct {
	probing atomic.Bool // a dial is sending a further SYN

	mu      sync.Mutex
	silent  time.Time     // when the first dial began that has got no answer; zero after an answer
	began   time.Time     // when the last dial began
	reached chan struct{} // closed at the next answer; nil if no dial waits for it
}

// redialsPerTimeout sets the interval between SYNs. Raft's timeout is 2 T, so they leave every T/25.
const redialsPerTimeout = 50

// dialResult is the outcome of an attempt. Both fields are nil if the later attempts have given up.
type dialResult struct {
	conn net.Conn
	err  error
}

// redial is the Dial of the configuration with further SYNs. timeout is that of Raft's requests.
func (p *Port) redial(ctx context.Context, address string, timeout time.Duration) (net.Conn, error) {
	kept, _ := p.redialers.LoadOrStore(address, new(redialer))
	r := kept.(*redialer) //nolint:forcetypeassert // nothing else is stored
	return r.dial(ctx, timeout, func(ctx context.Context) (net.Conn, error) { return p.cfg.Dial(ctx, address) })
}

// dial returns the result of the first attempt, unless a later one succeeds earlier. The first is never
// abandoned, since the member may merely be far away.
func (r *redialer) dial(ctx context.Context, timeout time.Duration, dial func(context.Context) (net.Conn, error)) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	// The further SYNs end after T of silence, when the lease is lost anyway.
	probeUntil := r.begin(timeout).Add(timeout / 2)
	first := make(chan dialResult, 1)
	later := make(chan dialResult, 1)
	go func() {
		conn, err := dial(ctx)
		first <- dialResult{conn, err}
	}()
	go func() { later <- dialResult{conn: r.repeat(ctx, timeout, probeUntil, dial)} }()
	var result dialResult
	loser := later
	select {
	case result = <-first:
	case result = <-later:
		loser = first
		if result.conn == nil {
			result = <-first
			loser = nil
		}
	}
	cancel()
	if result.err == nil {
		r.answered()
	}
	// The other attempt may have succeeded at the same moment, and its connection must not leak.
	if loser != nil {
		go func() {
			if spare := <-loser; spare.err == nil && spare.conn != nil {
				_ = spare.conn.Close()
			}
		}()
	}
	return result.conn, result.err
}

// repeat makes the later attempts: a short one at each interval until probeUntil, unless another dial is making one,
// and a full one when any dial gets through. It returns nil when ctx is done.
func (r *redialer) repeat(ctx context.Context, timeout time.Duration, probeUntil time.Time, dial func(context.Context) (net.Conn, error)) net.Conn {
	interval := timeout / redialsPerTimeout
	try := func(limit time.Duration) net.Conn {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if conn, err := dial(ctx); err == nil {
			return conn
		}
		return nil
	}
	next := time.NewTicker(interval)
	defer next.Stop()
	var conn net.Conn
	for reached := (<-chan struct{})(nil); conn == nil && ctx.Err() == nil; {
		select {
		case <-ctx.Done():
		case <-reached:
			reached = nil
			conn = try(timeout)
		case now := <-next.C:
			if reached == nil {
				reached = r.nextAnswer()
			}
			if now.After(probeUntil) {
				next.Stop()
			} else if r.probing.CompareAndSwap(false, true) {
				conn = try(interval)
				r.probing.Store(false)
			}
		}
	}
	return conn
}

// begin records the start of a dial, and returns since when the member is silent.
func (r *redialer) begin(timeout time.Duration) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if r.silent.IsZero() || now.Sub(r.began) > timeout { // it may have answered on other connections meanwhile
		r.silent = now
	}
	r.began = now
	return r.silent
}

// nextAnswer returns a channel that is closed when a dial gets through.
func (r *redialer) nextAnswer() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.reached == nil {
		r.reached = make(chan struct{})
	}
	return r.reached
}

// answered records that a dial has got through.
func (r *redialer) answered() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.reached != nil {
		close(r.reached)
	}
	r.silent = time.Time{}
	r.reached = nil
}
