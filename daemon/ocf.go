package daemon

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/daemon/internal/poll"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/event"
	"github.com/vipd/vipd/internal/ocf"
)

// An OCF resource must not start while it may run elsewhere. So a holder first asks all other hosts, and waits for
// those that are still stopping. A host whose stop has failed is fenced if the group has fencing, and else waited for.
// In case that host no longer answers by then, it has the failure committed before it hands over or exits. A silent host
// without such a record counts as crashed.

// resourceTag begins the [cluster.Member].StopFailure of a failed resource. It is part of the peer protocol: a field
// of its own would be dropped by a member that runs an earlier release.
const resourceTag = "ocf: "

const (
	// peerInterval is the pause between two rounds of questions, and the least time for an answer.
	peerInterval = 250 * time.Millisecond
	// peerTimeout limits the wait for a host that acknowledges heartbeats and answers no question, and for a commit.
	peerTimeout = 10 * time.Second
	// fenceRetry is the pause after fencing has failed.
	fenceRetry = 5 * time.Second
)

// resourceGuard wraps the group's scripts and its election for the agent.
type resourceGuard struct {
	*scripts
	g    *group
	set  *ocf.Set
	busy atomic.Bool              // the agent is in Start or Stop, and not in a notify script
	wait atomic.Pointer[peerWait] // nil unless the items wait to be started

	mu        lease.Mutex        // held during a call of the election
	condition election.Condition // the agent's last
	reported  string             // the failure in the last report
	fenced    map[string]uint64  // by member ID: the term in which this host last fenced it
}

// peerWait is a holder's wait for the resources on other hosts.
type peerWait struct {
	began   time.Time
	hosts   []string // on which a resource may run; nil until the first round of questions has ended
	failure string   // says for which failed stop the items wait, if for any
}

// guardedElection adds a failed stop to what the agent reports.
type guardedElection struct {
	*election.Node
	guard *resourceGuard
}

// SetCondition implements [agent.Election].
func (e guardedElection) SetCondition(c election.Condition) { e.guard.report(&c) }

// report tells the cluster the agent's condition, or its last one if c is nil. It returns the failure of a stop, or "".
func (r *resourceGuard) report(c *election.Condition) (failure string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c != nil {
		r.condition = *c
	}
	told := r.condition
	if failure = ocf.Failure(r.set.Unstopped()); failure != "" {
		told.StopFailure = resourceTag + failure
	}
	r.node.SetCondition(told)
	r.reported = failure
	return failure
}

// outdated reports whether a failed stop has begun or ended since the last report, which may be the agent's.
func (r *resourceGuard) outdated() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return ocf.Failure(r.set.Unstopped()) != r.reported
}

// run runs the units, and reports when a failed stop begins or ends.
func (r *resourceGuard) run(ctx context.Context) error {
	var reporting sync.WaitGroup
	defer reporting.Wait()
	reporting.Go(func() {
		for ctx.Err() == nil {
			changed := r.units.Changed()
			if r.outdated() {
				r.report(nil)
			}
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	})
	return r.units.Run(ctx)
}

// Start starts the units once no resource runs elsewhere.
func (r *resourceGuard) Start(ctx context.Context) error {
	r.busy.Store(true)
	defer r.busy.Store(false)
	if err := r.awaitPeers(ctx); err != nil {
		return err
	}
	return r.scripts.Start(ctx)
}

// Stop stops the units. If a resource does not stop, it waits until the cluster has recorded that.
func (r *resourceGuard) Stop(ctx context.Context) error {
	r.busy.Store(true)
	defer r.busy.Store(false)
	err := r.scripts.Stop(ctx)
	if err == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	for r.report(nil) != "" && !strings.HasPrefix(r.node.RecordedStopFailure(), resourceTag) && poll.Sleep(ctx, peerInterval/10) {
	}
	return err
}

// Fence fences a member, and remembers that for this term.
func (r *resourceGuard) Fence(ctx context.Context, m cluster.Member, term uint64, reason string) error {
	err := r.scripts.Fence(ctx, m, term, reason)
	if err == nil || ctx.Err() == nil && r.g.placed.Load().active.FenceProceeds {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.fenced[m.ID] = term
	}
	return err
}

func (r *resourceGuard) isFenced(id string, term uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.fenced[id] == term
}

func hasFailedResource(m cluster.MemberStatus) bool {
	return strings.HasPrefix(m.StopFailure, resourceTag)
}

// awaitPeers blocks until this holder may start its items, or ctx is done.
func (r *resourceGuard) awaitPeers(ctx context.Context) error {
	defer r.wait.Store(nil)
	for began, logged := time.Now(), false; ; {
		isResource := func(s config.Service) bool { return s.OCF != nil }
		if c := r.g.placed.Load().active; !slices.ContainsFunc(c.Services, isResource) &&
			!(c.RunsService() && slices.ContainsFunc(r.node.Status().Members, hasFailedResource)) {
			return nil
		}
		r.wait.CompareAndSwap(nil, &peerWait{began: began})
		s, err := r.node.CommittedStatus(ctx)
		if err == nil {
			awaited, failure := r.awaited(ctx, s, time.Since(began))
			if len(awaited) == 0 {
				return nil
			}
			r.wait.Store(&peerWait{began, awaited, failure})
			if !logged && time.Since(began) > time.Second+s.Detect {
				r.g.cfg.Log.Warn("the services wait, because a resource may still run on another host", zap.Strings("members", awaited))
				logged = true
			}
		}
		if !poll.Sleep(ctx, min(time.Second, max(peerInterval/5, time.Since(began)/10))) {
			return context.Cause(ctx)
		}
	}
}

// awaited returns the names of the hosts on which a resource may run, after it has fenced those that it should.
// The failure describes the wait if a stop has failed on one of them.
func (r *resourceGuard) awaited(ctx context.Context, s cluster.Status, waited time.Duration) (names []string, failure string) {
	peers := slices.DeleteFunc(s.Hosts(), func(m cluster.MemberStatus) bool { return m.ID == s.ID })
	states := make([]peerState, len(peers))
	var asking sync.WaitGroup
	for i, m := range peers {
		if !r.isFenced(m.ID, s.Term) {
			asking.Go(func() { states[i] = r.ask(ctx, m, s.Detect, waited) })
		}
	}
	asking.Wait()
	for i, m := range peers {
		if states[i].failure != "" && r.g.placed.Load().active.Fences() {
			r.fenceFailed(ctx, m.Member, s.Term, states[i].failure)
		}
		if fenced := r.isFenced(m.ID, s.Term); fenced && hasFailedResource(m) {
			_ = r.node.ForgetStopFailure(ctx, m.Member) // otherwise the next holder fences it again
		} else if !fenced && states[i].mayRun {
			if names = append(names, m.Name); states[i].failure != "" {
				failure = cluster.Brief("its services wait for " + m.Name + ", where " + states[i].failure)
			}
		}
	}
	return names, failure
}

// peerState is what a holder knows of the resources on another host.
type peerState struct {
	mayRun  bool
	failure string // of a stop
	told    bool   // the host has answered for this group, which it can't while the group is down there
}

// ask returns the state of a host's resources: by its answer, or else by its record.
func (r *resourceGuard) ask(ctx context.Context, m cluster.MemberStatus, detect, waited time.Duration) peerState {
	heard, timeout := m.Contact <= detect && !m.Stopped, peerInterval
	if heard {
		timeout = max(timeout, detect, min(waited, peerTimeout)) // a slow link gets more time in each round
	}
	switch state, err := r.fetch(ctx, m.ID, timeout); {
	case state.mayRun:
		return state
	case hasFailedResource(m) && (!state.told || !r.g.placed.Load().active.Fences()):
		return peerState{mayRun: true, failure: strings.TrimPrefix(m.StopFailure, resourceTag)}
	default:
		return peerState{mayRun: err != nil && heard && waited < peerTimeout+detect}
	}
}

// fetch asks a host for the resources of this group. Until it has reloaded, its file may have some in another group.
func (r *resourceGuard) fetch(ctx context.Context, id string, timeout time.Duration) (peerState, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	parts, err := r.g.host.verifier.Fetch(ctx, id)
	unstopped, own := make(map[string]string), r.g.placed.Load().active.Services
	for group, part := range parts {
		for name, failure := range part.Resources {
			if group == r.g.name || slices.ContainsFunc(own, func(s config.Service) bool { return s.Unit == name }) {
				unstopped[name] = cmp.Or(unstopped[name], failure)
			}
		}
	}
	_, told := parts[r.g.name]
	return peerState{len(unstopped) > 0, ocf.Failure(unstopped), told}, err
}

// fenceFailed fences a host whose stop has failed. The agent does that only if the host was the holder.
func (r *resourceGuard) fenceFailed(ctx context.Context, m cluster.Member, term uint64, failure string) {
	if l := r.node.Lease(); !l.Held || l.Term != term {
		return
	}
	log := r.g.cfg.Log.With(zap.String("previous", m.Name), zap.Uint64("term", term))
	event.Fencing.Warn(log)
	if err := r.Fence(ctx, m, term, "on "+m.Name+", "+failure); err != nil && !r.isFenced(m.ID, term) {
		log.Error("a host with a resource that did not stop cannot be fenced", zap.Error(err))
		poll.Sleep(ctx, fenceRetry)
	}
}

// withWait adds to a holder's report that it waits for a failed stop.
func (r *resourceGuard) withWait(h cluster.Holding) cluster.Holding {
	if w := r.wait.Load(); w != nil && h.Held && h.Failure == "" {
		h.Failure = w.failure
	}
	return h
}

// diagnostics returns the failed stops of all members, and this holder's wait once it has lasted a second.
func (r *resourceGuard) diagnostics(s cluster.Status) (all []diag.Diagnostic) {
	if w, self := r.wait.Load(), r.g.cfg.settings().Node.Name; w != nil && time.Since(w.began) > time.Second {
		d := diag.ServiceStarting(self)
		if w.hosts != nil {
			d = diag.ServiceAwaitsResources(self, w.hosts)
		}
		all = append(all, d)
	}
	for _, m := range s.Members {
		if failure, failed := strings.CutPrefix(m.StopFailure, resourceTag); failed {
			all = append(all, diag.ResourceNotStopped(m.Name, r.g.name, failure, r.g.cfg.settings().Fences()))
		}
	}
	return all
}

// ConfirmStopped implements [control.StopConfirmer].
func (a api) ConfirmStopped(ctx context.Context, t control.Target) error {
	s := a.node.StatusOfAll(ctx)
	i := slices.IndexFunc(s.Members, func(m cluster.MemberStatus) bool {
		return m.Name == t.Node || m.ID == t.Node || t.Node == "" && m.ID == s.ID
	})
	if i < 0 {
		return withExitCode(cluster.UnknownMember(t.Node))
	}
	m := s.Members[i]
	if !hasFailedResource(m) {
		return nil
	}
	if m.ID == s.ID {
		a.guard.set.Confirm()
		a.guard.report(nil)
	} else if state, _ := a.guard.fetch(ctx, m.ID, max(time.Second, s.Detect)); state.failure != "" { // empty without an answer
		return control.UsageError("run the command on "+m.Name, "vipd runs on %s, and still tries to stop the resource", m.Name)
	} else if err := a.node.ForgetStopFailure(ctx, m.Member); err != nil {
		return withExitCode(err)
	}
	a.cfg.Log.Warn("an operator has confirmed that a member's resources are stopped", zap.String("member", m.Name))
	return nil
}
