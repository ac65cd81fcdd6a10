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
	c.ElectionTimeout = electionTimeout(c.HeartbeatTimeout, p.raft.Configuration())
	if err := raft.ValidateConfig(&c); err != nil {
		return err
	}
	stored.Store(c)
	return nil
}

var errRaftLayout = errors.New("this build's version of hashicorp/raft cannot change its timeouts")

// raftField returns a field of r, if it has the expected type.
func raftField[T sync.Mutex | atomic.Value](r *raft.Raft, name string) (*T, bool) {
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
