// Package drill runs failover drills.
//
// One member, the conductor, coordinates a drill; if possible, it is neither
// the holder nor the successor. It tells the holder to start, has the other
// members probe the service, and records the outcome. The holder moves the VIPs
// by the normal mechanisms, so nothing has to be undone if the conductor fails.
package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

const (
	watchBefore  = time.Second            // how long members probe the service before the VIPs move
	watchAfter   = time.Second            // how long they probe it after the new holder has started it
	pollInterval = 100 * time.Millisecond // between two queries of the cluster

	recordTimeout = 2 * time.Second // for recording a drill at shutdown
)

// Config is what a [Runner] needs of its group.
type Config struct {
	Node     *election.Node
	Agent    *agent.Agent
	Monitor  *health.Monitor
	Units    *services.Manager
	Settings func() *config.Config
	Target   func() string // what the members probe, as in drill.probe; "" if that is not known
	// WatchProbe is [health.Watch], and WatchClaimants is [vip.WatchClaimants].
	WatchProbe     func(context.Context, health.Probe) health.Watched
	WatchClaimants func(context.Context, netip.Addr) (vip.Claimants, error)
	// Forecast predicts the outcome of a drill, or says why it is refused.
	Forecast func(s cluster.Status, kind, to string) (agent.Forecast, error)
	// CarriesGroups reports whether other groups would stop with this one. Then a stop drill runs the STOP hook
	// and hands over, but restarts nothing.
	CarriesGroups func() bool
	Previous      []cluster.DrillStep // what this host did in the drill that restarted the group; nil if none did
	Ending        <-chan struct{}     // closed when the context of Run ends
	Log           *zap.Logger
}

// Runner does this host's part in the drills of one group.
type Runner struct {
	Config
	jobs     chan func(context.Context)  // see [Runner.background]
	drilling atomic.Bool                 // this host holds, and is about to hand over in a drill
	conducts atomic.Int32                // the drills that this host is following
	watching atomic.Pointer[activeWatch] // nil unless this host is probing for a drill
	restart  atomic.Bool                 // see Restarts
	resumed  atomic.Bool                 // the last stop drill restarted nothing, so Previous is older
	started  atomic.Pointer[roleChange]  // the last start of the service
	stopped  atomic.Pointer[roleChange]  // its first stop since this host began a drill
}

// New returns a Runner. The caller calls [Runner.Run].
func New(cfg Config) *Runner { return &Runner{Config: cfg, jobs: make(chan func(context.Context))} }

// Restarts reports whether a drill has stopped the agent, so that the group must start again.
func (r *Runner) Restarts() bool {
	return r.restart.Load() || r.Agent.State().Orders.Resume // without a successor the agent ends after all
}

// Conductor returns the ID of the member that coordinates a drill. It prefers
// one that is neither the holder nor the successor: this host, or else the
// first such member. In a cluster of two it is the successor, since a drill may
// stop the holder.
func Conductor(s cluster.Status, f agent.Forecast) string {
	id := s.ID
	for _, m := range s.Hosts() {
		if m.Name == f.After {
			id = m.ID
		}
	}
	for _, m := range slices.Backward(s.Hosts()) {
		switch free := m.Name != f.Before && m.Name != f.After; {
		case free && m.ID == s.ID:
			return m.ID
		case free:
			id = m.ID
		}
	}
	return id
}

// Call sends a drill step to a member, which may be this host.
func (r *Runner) Call(ctx context.Context, id string, c Request) (Answer, error) {
	if id == r.Node.Status().ID {
		return r.handle(ctx, c)
	}
	return drillCall.CallMember(ctx, r.Node.Peers(), id, c)
}

// handle performs a drill step on this host.
func (r *Runner) handle(ctx context.Context, c Request) (Answer, error) {
	switch c.Step {
	case StepConduct:
		return r.conduct(ctx, c)
	case StepBegin:
		return r.begin(ctx, c)
	case StepWatch:
		return Answer{}, r.beginWatch(ctx, c.Target, control.DrillLimit)
	case StepTell:
		return r.tell(c.Drill)
	}
	return Answer{}, hint.New(fmt.Sprintf("this version of vipd knows no %q", c.Step), "install the same version on all hosts")
}

var errSessionEnds = errors.New("vipd is being stopped on this host")

// background runs f in the background, with a context that lasts until the session
// ends.
func (r *Runner) background(f func(ctx context.Context)) error {
	select {
	case r.jobs <- f:
		return nil
	case <-r.Ending:
		return errSessionEnds
	}
}

// Run runs the jobs passed to [Runner.background].
func (r *Runner) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		select {
		case f := <-r.jobs:
			running.Go(func() { f(ctx) })
		case <-ctx.Done():
			return nil
		}
	}
}

// conduct starts a drill and monitors it in the background.
func (r *Runner) conduct(ctx context.Context, c Request) (Answer, error) {
	c.Step = StepBegin
	begun, err := r.Call(ctx, r.Node.Status().Leader.ID, c)
	if err != nil {
		return begun, err
	}
	return begun, r.background(func(ctx context.Context) {
		r.conducts.Add(1)
		defer r.conducts.Add(-1)
		following, cancel := context.WithTimeout(ctx, control.DrillLimit)
		defer cancel()
		d := r.follow(following, begun, c.Back)
		recording, abort := context.WithCancel(context.WithoutCancel(ctx))
		defer abort()
		defer context.AfterFunc(ctx, func() { time.AfterFunc(recordTimeout, abort) })() // shutdown must not wait for a leader
		r.record(recording, d)
	})
}

// follow monitors a drill to its end and returns the outcome.
func (r *Runner) follow(ctx context.Context, begun Answer, back bool) cluster.Drill {
	d := begun.Drill
	watchers := r.watchers(d)
	for _, id := range watchers {
		if _, err := r.Call(ctx, id, Request{Step: StepWatch, Drill: d, Target: begun.Target}); err != nil {
			r.Log.Warn("a member does not watch the drill", zap.String("error", hint.Text(err)))
		}
	}
	began := time.Now()
	d.To, d.Failure = r.awaitMove(ctx, d)
	wait.Sleep(ctx, watchAfter)
	for _, id := range watchers {
		report, err := r.queryReport(ctx, id, d)
		if err == nil && report.View != nil && report.View.Host != d.To {
			d.Views = append(d.Views, *report.View)
		}
	}
	successors, failure := takeovers(d, r.Node.Status().History)
	d.Failure = cmp.Or(failure, d.Failure)
	for _, name := range successors {
		if report, err := r.queryReport(ctx, name, d); err == nil {
			d.Steps = append(d.Steps, report.Steps...)
		}
	}
	d.Steps = append(r.awaitReturn(ctx, d).Steps, d.Steps...)
	if r.awaitHealthy(ctx, r.recoveryTimeout()) {
		d.Whole = time.Since(began)
	} else if d.Failure == "" {
		d.Failure = "not all members are healthy again: `vipd status` says why"
	}
	if back && d.To != "" && d.To != d.From {
		d.Back = r.moveBack(ctx, d)
	}
	d.Over = true
	return d
}

// takeovers returns the members that have taken over in a drill, up to d.To. If the first has already
// lost the VIPs, which happens between two polls if its service fails to start, failure says why.
func takeovers(d cluster.Drill, h cluster.History) (successors []string, failure string) {
	for _, c := range h {
		if c.Term <= d.Term || c.From == c.To {
			continue
		}
		if len(successors) > 0 && failure == "" {
			failure = cluster.Brief(successors[0] + " did not keep the VIPs: " + c.Why())
		}
		if c.To == d.To {
			break
		}
		if c.To != d.From && !slices.Contains(successors, c.To) {
			successors = append(successors, c.To)
		}
	}
	if d.To != "" && d.To != d.From {
		successors = append(successors, d.To)
	}
	return successors, failure
}

// queryReport asks a member, given by name or id, what it did and saw.
func (r *Runner) queryReport(ctx context.Context, who string, d cluster.Drill) (Answer, error) {
	st := r.Node.Status()
	i := slices.IndexFunc(st.Members, func(m cluster.MemberStatus) bool { return m.Name == who || m.ID == who })
	if i < 0 {
		return Answer{}, cluster.UnknownMember(who)
	}
	return r.Call(ctx, st.Members[i].ID, Request{Step: StepTell, Drill: d})
}

// watchers returns the ids of the members that can see the service from outside.
func (r *Runner) watchers(d cluster.Drill) (ids []string) {
	for _, m := range r.Node.Status().Hosts() {
		if m.Name != d.From && m.Name != d.Foretold {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// awaitMove waits until a member other than d.From holds and has started the
// service. It returns that member's name, or what went wrong.
func (r *Runner) awaitMove(ctx context.Context, d cluster.Drill) (to, failure string) {
	for {
		st := r.Node.AskPatiently(ctx)
		for _, known := range r.Node.Drills() {
			if known.Time.Equal(d.Time) && known.Failure != "" {
				return "", known.Failure
			}
		}
		switch m, holds := st.Holder(); {
		case !holds, st.Term <= d.Term:
		case m.Name == d.From:
			return m.Name, "nobody else has taken over"
		case st.Holding.Starting == 0, st.Holding.Failure != "":
			return m.Name, st.Holding.Failure
		}
		if !wait.Sleep(ctx, pollInterval) {
			return "", "no other member has taken over in time"
		}
	}
}

// recoveryTimeout is how long a host may take to become a healthy member again.
func (r *Runner) recoveryTimeout() time.Duration { return 2*time.Minute + 5*r.Settings().Detect }

// awaitReturn waits until the previous holder responds, and returns its report.
// After a simulated crash it is unreachable for a while, although a new leader
// at first assumes that it is up.
func (r *Runner) awaitReturn(ctx context.Context, d cluster.Drill) Answer {
	ctx, cancel := context.WithTimeout(ctx, r.recoveryTimeout())
	defer cancel()
	for {
		asking, end := context.WithTimeout(ctx, time.Second)
		report, err := r.queryReport(asking, d.From, d)
		end()
		if err == nil || !wait.Sleep(ctx, pollInterval) {
			return report
		}
	}
}

// awaitHealthy waits until all members are healthy again. It returns false on
// timeout.
func (r *Runner) awaitHealthy(ctx context.Context, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		st := r.Node.AskPatiently(ctx)
		if _, holds := st.Holder(); holds && agent.Whole(st) == nil {
			return true
		}
		if !wait.Sleep(ctx, pollInterval) {
			return false
		}
	}
}

// moveBack switches back to the previous holder and describes the outcome. That
// host has just returned, and may need a few seconds to catch up on the log.
func (r *Runner) moveBack(ctx context.Context, d cluster.Drill) string {
	ctx, cancel := context.WithTimeout(ctx, r.recoveryTimeout())
	defer cancel()
	for {
		_, err := r.Node.Mover.Move(ctx, switchover.Move{Target: d.From, Reason: "back after a drill", Cause: cluster.ByOperator})
		if err == nil {
			return d.From + " holds again"
		}
		if m, holds := r.Node.AskPatiently(ctx).Holder(); !holds || m.Name != d.To || !wait.Sleep(ctx, pollInterval) {
			return "the VIPs have not moved back: " + hint.Text(err)
		}
	}
}
