package traffic

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// This file synchronizes a switchover with a load balancer's health
// probes, so that the load balancer follows it immediately.

// Timer times the switchovers of one group. All exported fields are required.
type Timer struct {
	Node      *election.Node
	Probers   *control.Probers
	Settings  func() *config.Config
	State     func() agent.State
	Answering func() bool // load balancers should send to this host
	Log       *zap.Logger

	timing atomic.Pointer[timing] // of the last switchover; nil before the first
}

// last returns the timing of the last switchover. The zero timing has no effect.
func (m *Timer) last() timing {
	if t := m.timing.Load(); t != nil {
		return *t
	}
	return timing{}
}

// timing is the switchover time that the holder and the successor have agreed
// on; see [handoverDelay]. The load balancer probes both hosts shortly before,
// and both delay their response. The holder then fails its probe, and the
// successor passes its own, just as the VIPs move.
//
// The responses only steer the load balancer. The gates alone decide which host
// accepts packets: the successor drops those that come too early, and the old
// holder those that come too late.
type timing struct {
	at        time.Time
	interval  time.Duration // between two probes of a host
	successor bool          // this host is to take over
	term      uint64        // on the successor, the holder's term
}

const (
	pollInterval  = 2 * time.Millisecond // polling interval while a response is delayed
	jitterDivisor = 20                   // probes may be late by their interval divided by this
)

// handoverDelay returns how long a holder should wait before handing over. By
// then both hosts have been probed within the last half interval. The wait is at
// most about one and a half intervals. It is 0 if the load balancer does not
// probe both hosts, or if the wait would exceed longest. since is the time since
// the successor's last probe.
func handoverDelay(holder switchover.Rhythm, since, longest time.Duration) time.Duration {
	interval := holder.Interval
	if since >= interval*3/2 {
		return 0
	}
	no := holder.Next             // when the deciding probe reaches the holder
	yes := max(0, interval-since) // when it reaches the successor
	if no < yes-interval/2 {
		no += interval
	}
	if no > yes+interval/2 {
		yes += interval
	}
	if delay := max(no, yes) + interval/jitterDivisor; delay <= longest {
		return delay
	}
	return 0
}

// lead returns how long before the switchover a host starts delaying its
// responses.
func (t timing) lead() time.Duration { return t.interval/2 + 2*t.interval/jitterDivisor }

// delays reports whether a probe response must be delayed at now. No delay
// exceeds two thirds of the interval; load balancers wait for a whole one.
func (t timing) delays(now time.Time) bool {
	left := t.at.Sub(now)
	return left < t.lead() && left > -t.interval/jitterDivisor
}

// invites reports whether the successor passes probes at now although it does
// not hold yet. It does so for the probe whose response it delays, and for one
// interval after the switchover, while the old holder stops the service. Azure
// acts on the first success whatever its threshold, so an earlier one would send
// clients to a closed gate.
func (t timing) invites(now time.Time) bool {
	left := t.at.Sub(now)
	return t.successor && left < t.lead() && left > -t.interval
}

// AwaitProbes agrees on a switchover time with the successor, and blocks until
// then. It returns immediately if the successor does not respond or there is no
// reason to wait.
func (m *Timer) AwaitProbes(ctx context.Context, successor cluster.Member) {
	address, interval, next := m.Probers.Rhythm()
	if interval == 0 {
		return
	}
	delay, err := m.Node.Mover.Timing(ctx, successor, switchover.Rhythm{Address: address, Interval: interval, Next: next})
	if err != nil {
		m.Log.Warn("the load balancer may notice this move late", zap.String("error", hint.Text(err)))
		return
	}
	if delay <= 0 {
		return
	}
	m.Log.Info("the move waits until the load balancer has probed both hosts", zap.Duration("for", delay.Round(time.Millisecond)))
	m.timing.Store(&timing{at: time.Now().Add(delay), interval: interval})
	wait.Sleep(ctx, delay)
}

// Schedule answers a holder that is about to hand over to this host, see [election.Handlers].
func (m *Timer) Schedule(holder switchover.Rhythm) time.Duration {
	probers := m.Probers.Last()
	i := slices.IndexFunc(probers, func(p control.Prober) bool { return p.Address == holder.Address })
	if i < 0 {
		return 0
	}
	delay := handoverDelay(holder, time.Since(probers[i].Last), m.Settings().LongestProbeWait())
	if delay > 0 {
		m.timing.Store(&timing{
			at: time.Now().Add(delay), interval: holder.Interval, successor: true, term: m.Node.Status().Term,
		})
	}
	return delay
}

// DelayAnswer delays a probe response around the switchover time, until this
// host starts or stops serving.
func (m *Timer) DelayAnswer(ctx context.Context) {
	t := m.last()
	answered := m.Answering()
	for t.delays(time.Now()) && m.Answering() == answered && wait.Sleep(ctx, pollInterval) {
	}
}

// Invited reports whether load balancers may send to this host although it does not hold yet: it is
// about to take over from the holder, or is just doing so.
func (m *Timer) Invited() bool {
	t := m.last()
	if !t.invites(time.Now()) {
		return false
	}
	now := m.Node.Status()
	state := m.State()
	elected := now.Term == t.term+1 && (now.Leading || now.Leader.ID == "")
	return (now.Term == t.term || elected) && state.Move.Stage == agent.Staying && state.Told.Fitness == lease.Ready
}
