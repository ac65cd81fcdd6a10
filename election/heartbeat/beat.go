package heartbeat

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/wait"
)

// This file is the sending side of the batcher. It keeps one connection to each member, and every 0.15 T it sends a
// batch on each: one message with the heartbeats of all groups that this host leads. T is the failure detection
// timeout.
//
// A leader's lease counts from the send time of an acknowledged heartbeat. So the clock is read before a batch is
// written, and a connection is used only if the member that was dialled has authenticated on it.

// Guard is the per-group interface that the batcher uses. Only Hear may block.
type Guard interface {
	// Speak returns the heartbeat that is due to a member, false if none is. now is its send time.
	Speak(to raft.ServerID, now lease.Instant) (lease.Heartbeat, bool)
	// Answered receives a member's response to a heartbeat from Speak. A non-nil
	// err means that there was none.
	Answered(by raft.ServerID, h lease.Heartbeat, a lease.Answer, err error)
	// Late is called on each tick while a member has not answered the last
	// heartbeat.
	Late(member raft.ServerID)
	// Lost is called when batches no longer reach a member.
	Lost(member raft.ServerID)
	// Hear handles a heartbeat from the member named in call, and blocks until
	// Raft has responded. After an error the caller must not modify call, which
	// Raft may still be reading.
	Hear(call *raft.AppendEntriesRequest) (lease.Answer, error)
}

// Config configures a [Beat].
type Config struct {
	Detect  time.Duration        // failure detection timeout, T
	Address string               // this host's peer address
	Now     func() lease.Instant // the clock of the leases, for the send times
	// Dial connects to the member at address. It must return when ctx is done.
	Dial func(ctx context.Context, address string) (net.Conn, raft.ServerID, error)
	// Alarm times the batches. Nil means GoAlarm.
	Alarm Alarm
}

// Beat is the heartbeat batcher: it sends and answers the heartbeats of all
// groups on this host. It is safe for concurrent use.
type Beat struct {
	changed atomic.Int64 // the duration of the last SetDetect; 0 if none
	cfg     Config
	due     wait.Signal // signalled when a group may have a heartbeat to send
	ctx     context.Context
	end     context.CancelFunc
	running sync.WaitGroup

	mu sync.Mutex
	// groups and conns are replaced, never modified, so that a tick can use them without holding mu.
	groups []group
	conns  []*peerConn // the established outgoing connections
	count  uint64      // connections opened so far, from which each gets its number
	dials  map[raft.ServerID]dialState
}

// dialState rate-limits connection attempts to one member.
type dialState struct {
	asked time.Time // last call of Line without a connection
	since time.Time // last attempt, or first call of Line after an idle period
}

// group is a group that has joined the batcher.
type group struct {
	name   string // identifies the group in a batch
	guard  Guard
	isMute func() bool // reports whether a drill simulates a crash of this host in the group
}

// New returns a batcher with no groups. The caller must call Close.
func New(c Config) *Beat {
	if c.Alarm == nil {
		c.Alarm = GoAlarm
	}
	b := &Beat{cfg: c, due: wait.NewSignal(), dials: make(map[raft.ServerID]dialState)}
	b.ctx, b.end = context.WithCancel(context.Background())
	b.running.Go(b.run)
	return b
}

// Join registers a group. Its heartbeats are neither sent nor answered while
// isMute returns true. The name must be the same on all members and at most 255
// bytes long.
func (b *Beat) Join(name string, g Guard, isMute func() bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.groups = append(slices.Clone(b.groups), group{name, g, isMute})
}

// Leave unregisters a group. A call to its guard may still be in progress.
func (b *Beat) Leave(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.groups = slices.DeleteFunc(slices.Clone(b.groups), func(g group) bool { return g.name == name })
}

// Close closes all connections and waits until no guard is being called.
func (b *Beat) Close() {
	b.end()
	b.running.Wait()
}

// SetDetect replaces [Config.Detect], from the next batch on.
func (b *Beat) SetDetect(detect time.Duration) { b.changed.Store(int64(detect)) }

func (b *Beat) detect() time.Duration { return cmp.Or(time.Duration(b.changed.Load()), b.cfg.Detect) }

// interval is the time between batches: 0.15 T.
func (b *Beat) interval() time.Duration { return b.detect() * 15 / 100 }

// run sends a batch each interval while any group has a heartbeat due, and
// sleeps otherwise.
func (b *Beat) run() {
	wait := b.cfg.Alarm(b.ctx)
	for b.ctx.Err() == nil {
		if !b.send() {
			select {
			case <-b.due:
			case <-b.ctx.Done():
			}
			continue
		}
		b.pause(wait)
	}
}

// pause waits for one interval. While a lease is in danger, it repeats the unanswered heartbeats twice meanwhile.
// That uses up the connections which wait for TCP's backoff, so that a new one is being dialled when the outage ends.
func (b *Beat) pause(wait func(time.Duration)) {
	b.mu.Lock()
	lines := b.conns
	b.mu.Unlock()
	if !slices.ContainsFunc(lines, (*peerConn).urgent) {
		wait(b.interval())
		return
	}
	for range 2 {
		wait(b.interval() / 3)
		for _, l := range lines {
			if l.urgent() {
				l.repeat()
			}
		}
	}
	wait(b.interval() / 3)
}

// send sends one batch to each member. It returns false if there was nothing to
// send.
func (b *Beat) send() bool {
	b.mu.Lock()
	groups := b.groups
	lines := b.conns
	b.mu.Unlock()
	spoke := false
	for _, l := range lines {
		spoke = l.send(groups, b.cfg.Now()) || spoke
	}
	return spoke
}

// Line implements [lease.Beat]: it returns the number of the connection that carries the heartbeats to a member. It
// returns 0 if there is none or its last batch is overdue, and the caller must then send the heartbeat itself.
//
// If there is no connection to the member, it dials one second after the first call and then at most once a second: a
// new leader has more urgent work than TLS handshakes. With several groups it dials at once, since their separate
// heartbeats would cost more.
func (b *Beat) Line(member raft.ServerID, at raft.ServerAddress) uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.IndexFunc(b.conns, func(l *peerConn) bool { return l.to == member }); i >= 0 {
		// The call shows that a group leads, so run must not stay asleep.
		b.due.Send()
		if b.conns[i].late.Load() {
			return 0
		}
		return b.conns[i].number
	}
	now := time.Now()
	d := b.dials[member]
	if now.Sub(d.asked) > max(time.Second, b.detect()) && len(b.groups) < 2 {
		d.since = now // this host has just become the leader, or lost the connection
	}
	d.asked = now
	if now.Sub(d.since) >= time.Second && b.ctx.Err() == nil {
		d.since = now
		b.running.Go(func() { b.connect(member, string(at)) })
	}
	b.dials[member] = d
	return 0
}

// Warm connects to a member in advance, so that this host need not when it
// becomes the leader.
func (b *Beat) Warm(member raft.ServerID, at raft.ServerAddress) {
	b.mu.Lock()
	defer b.mu.Unlock()
	there := slices.ContainsFunc(b.conns, func(l *peerConn) bool { return l.to == member })
	if now := time.Now(); !there && now.Sub(b.dials[member].since) >= time.Second && b.ctx.Err() == nil {
		b.dials[member] = dialState{since: now}
		b.running.Go(func() { b.connect(member, string(at)) })
	}
}

// connect dials a member and reads its responses until the connection ends.
func (b *Beat) connect(member raft.ServerID, address string) {
	ctx, cancel := context.WithTimeout(b.ctx, max(2*b.detect(), 500*time.Millisecond))
	defer cancel()
	conn, id, err := b.cfg.Dial(ctx, address)
	if err != nil {
		return
	}
	defer context.AfterFunc(b.ctx, func() { _ = conn.Close() })()
	defer func() { _ = conn.Close() }()
	l := newPeerConn(id, conn, int(b.detect()/b.interval()))
	// Another member may have taken over the address, and its acknowledgements must not count for this one.
	if id != member || l.sendAddress(b.cfg.Address) != nil {
		return
	}
	b.mu.Lock()
	// The member has a connection already if an earlier dial was slow.
	if slices.ContainsFunc(b.conns, func(other *peerConn) bool { return other.to == member }) {
		b.mu.Unlock()
		return
	}
	b.count++
	l.number = b.count
	b.conns = append(slices.Clone(b.conns), l)
	b.mu.Unlock()
	l.readResponses()
	b.mu.Lock()
	b.conns = slices.DeleteFunc(slices.Clone(b.conns), func(other *peerConn) bool { return other == l })
	groups := b.groups
	b.mu.Unlock()
	for _, g := range groups {
		g.guard.Lost(id)
	}
}
