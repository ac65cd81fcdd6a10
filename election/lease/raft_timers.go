package lease

import (
	"errors"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// SetRaftTimers applies the present T to a running Raft.
//
// [raft.Raft.ReloadConfig] cannot do that: it keeps LeaderLeaseTimeout, and
// refuses a heartbeat timeout below it. Restarting Raft would cost the leader its
// term and so the VIP. Raft reads its configuration again for each use, so this
// replaces it the way ReloadConfig does, through two unexported fields. Raft's
// timeouts affect only liveness.
func (p *Protocol) SetRaftTimers(r *raft.Raft) error {
	reloading, okLock := raftField[sync.Mutex](r, "confReloadMu")
	stored, okValue := raftField[atomic.Value](r, "conf")
	if !okLock || !okValue {
		return errRaftLayout
	}
	p.timers.Lock()
	defer p.timers.Unlock()
	reloading.Lock()
	defer reloading.Unlock()
	c, ok := stored.Load().(raft.Config)
	if !ok {
		return errRaftLayout
	}
	p.Timers(&c)
	c.ElectionTimeout = p.electionTimeout(c.HeartbeatTimeout)
	if err := raft.ValidateConfig(&c); err != nil {
		return err
	}
	stored.Store(c)
	return nil
}

var errRaftLayout = errors.New("this build's version of hashicorp/raft cannot change its timeouts")

// raftField returns a field of r, if it has the expected type.
func raftField[T sync.Mutex | atomic.Value | chan struct{}](r *raft.Raft, name string) (*T, bool) {
	field := reflect.ValueOf(r).Elem().FieldByName(name)
	if !field.IsValid() || field.Type() != reflect.TypeFor[T]() {
		return nil, false
	}
	return (*T)(field.Addr().UnsafePointer()), true
}

// SetRaftDetect sets a minimum for Raft's timeouts, or none if it is 0. That lets members elect a leader, though not a
// holder, over a network that is too slow for T. The caller must also call [Protocol.SetRaftTimers].
func (p *Protocol) SetRaftDetect(raftDetect time.Duration) { p.raftDetect.Store(int64(raftDetect)) }

// RaftDetect returns the duration on which Raft's timeouts are based. It is normally T.
func (p *Protocol) RaftDetect() time.Duration {
	return max(p.Detect(), time.Duration(p.raftDetect.Load()))
}

// heartbeatTimeout returns the silence after which Raft gives up on a leader. That is as long as a promise, before whose
// end no member may vote.
func (p *Protocol) heartbeatTimeout() time.Duration { return promiseFor(p.RaftDetect()) }

// Timers sets Raft's own timeouts, as a fallback in case detectSilence stalls.
// Raft's leader lease must be longer than this package's, or Raft would step
// down while the gate is open: it does not see every acknowledgement (see
// [pacer.ackReportInterval]), and sees the last one a tick late (see
// [peerHeartbeat.report]).
func (p *Protocol) Timers(c *raft.Config) {
	timeout := p.heartbeatTimeout()
	c.HeartbeatTimeout = timeout
	c.ElectionTimeout = electionTimeout(timeout, raft.Configuration{})
	c.LeaderLeaseTimeout = timeout
	c.CommitTimeout = min(max(p.RaftDetect()/2, 25*time.Millisecond), 500*time.Millisecond)
}

// suspendedTimeout is an election timeout that never expires in practice.
const suspendedTimeout = 24 * time.Hour

// electionTimeout returns the election timeout that Raft should have now. The caller must hold p.timers.
func (p *Protocol) electionTimeout(heartbeatTimeout time.Duration) time.Duration {
	if p.suspended > 0 {
		return suspendedTimeout
	}
	return electionTimeout(heartbeatTimeout, p.raft.Configuration())
}

// SuspendElectionTimeout keeps Raft from giving up an election or a transfer of the leadership, until resume is called.
// A candidate's timeout then starts again. Neither call waits for Raft, and resume is idempotent.
func (g *Guard) SuspendElectionTimeout() (resume func()) {
	g.protocol.addSuspension(1)
	var resumed atomic.Bool
	return func() {
		if !resumed.Swap(true) {
			g.protocol.addSuspension(-1)
		}
	}
}

// addSuspension changes the number of suspensions, and tells Raft. A candidate restarts its timer when it is told of another
// election timeout, which [raft.Raft.ReloadConfig] does only together with a lower heartbeat timeout.
func (p *Protocol) addSuspension(n int) {
	p.timers.Lock()
	defer p.timers.Unlock()
	p.suspended += n
	r, told := p.timerSignal()
	if r == nil {
		return
	}
	c := r.ReloadableConfig()
	c.ElectionTimeout = p.electionTimeout(c.HeartbeatTimeout)
	// The timeout is stored before the signal is sent, since Raft reads it when the signal arrives.
	_ = r.ReloadConfig(c) // it refuses only an election timeout below the heartbeat timeout
	select {
	case told <- struct{}{}:
	default: // Raft has yet to take the last signal
	}
}

// awaitTimers blocks until Raft has taken the last signal of [Protocol.addSuspension], or ending is closed. The channel
// holds one signal, so there is room for another only then.
func (p *Protocol) awaitTimers(ending <-chan struct{}) {
	if r, told := p.timerSignal(); r != nil {
		select {
		case told <- struct{}{}:
		case <-ending:
		}
	}
}

// timerSignal returns Raft, and the unexported channel that makes a follower or a candidate read its timeouts again. Both
// are nil before Raft runs.
func (p *Protocol) timerSignal() (*raft.Raft, chan<- struct{}) {
	view, ok := p.raft.(*View)
	if !ok || view.raft.Load() == nil {
		return nil, nil
	}
	r := view.raft.Load()
	told, ok := raftField[chan struct{}](r, "followerNotifyCh")
	if !ok {
		return nil, nil
	}
	return r, *told
}
