package dirty

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/wait"
)

// This file is the interface of the records to one group: its agent reports what may run on this host, and asks what
// keeps it from starting. The record itself belongs to the host, and so to the [Keeper].
//
// To mark a host is to record it as dirty for all that it is about to start. A group is exclusive if the log has all
// that may run in it; otherwise the log has only its failed stops.

// Daemon is what a [Access] needs of the daemon that it runs in. Package internal/daemon/supervisor implements it.
type Daemon interface {
	// Defers reports whether a silent host is not to be fenced yet, given [Members.Outage]. It does not block.
	Defers(host Identity, lasted, led time.Duration) bool
	// CanFence reports whether this host has a fence hook or agent for the group.
	CanFence() bool
	// Watchdog returns the group's watchdog, whose Device is "" if it has none. It does not block.
	Watchdog() watchdog.Settings
	// Lease returns the term of the group's lease on this host, or 0 without a lease. It does not block.
	Lease() uint64
	// Expired is told the name of each host whose watchdog has been waited out.
	Expired(host string)
	// StopTime returns how long the service may take to stop.
	StopTime() time.Duration
	// Confirm makes the failed stops on this host count as done. It fails for an item that is seen running.
	Confirm(context.Context) error
	// CatchUp waits, for a limited time, until this host has applied what the leader has committed.
	CatchUp(context.Context)
	// Probe returns the items that no probe has found stopped since a time, and has them probed. Unless all is set, it
	// does so only for those that an operator may have started. It does not block.
	Probe(since time.Time, all bool) []string
	// Runs reports whether the cluster's leader hears a member.
	Runs(ctx context.Context, id string) bool
}

// Access is one group's access to the records. Its methods are safe for concurrent use.
type Access struct {
	// name is "" for the default group.
	name    string
	keeper  *Keeper
	members Members
	daemon  Daemon

	mu sync.Mutex
	// surveyed has, by ID, what a fence of each host of the last survey would prove. It is fixed before the fence,
	// because what the host records afterwards may be from a later boot.
	surveyed map[string]proof
	// cleanAnswers has, by ID, the hosts that have answered that they are clean although their records are dirty.
	cleanAnswers map[string]cleanAnswer
	// proofs has the fences and expired watchdogs that are not in the logs yet.
	proofs []*proof
	// expiries has, by ID, the running waits for other hosts' watchdogs.
	expiries map[string]expiry
	// proved wakes [Access.Run] for a new element of proofs.
	proved wait.Signal
}

// Group adds a group, which [Access.End] must remove before another of that name is added.
func (k *Keeper) Group(name string, members Members, daemon Daemon) *Access {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.groups[name] = &Access{name: name, keeper: k, members: members, daemon: daemon, proved: wait.NewSignal()}
	return k.groups[name]
}

// Report records what the agent knows about this host. It does not block.
func (g *Access) Report(r Report) { g.keeper.change(func(o *own) { o.update(g.name, r) }, g.name) }

// Reconfigured says that [Daemon.Watchdog] may have changed. It does not block.
func (g *Access) Reconfigured() { g.keeper.guard.due.Send() }

// Mark returns once the log has the last report of a group with a watchdog. The call must precede the entry that makes
// this host the holder, since a successor has no proof for a holder without a record.
func (g *Access) Mark(ctx context.Context) error {
	if g.daemon.Watchdog().Device == "" {
		return nil
	}
	_, err := g.publish(ctx)
	return err
}

// publish arms the watchdog, if the group has one, and writes the last report to the log.
func (g *Access) publish(ctx context.Context) ([]Record, error) {
	// The device comes first: a successor trusts a timeout in the record, so the device must be armed by the time the
	// record is committed.
	if err := g.guard(); err != nil {
		return nil, err
	}
	return g.keeper.sync(ctx)
}

// End says that the agent has ended. What may still run stays on record.
func (g *Access) End() { g.keeper.change(func(o *own) { o.end(g.name) }) }

// Answer implements [Handler].
func (g *Access) Answer(q Question) Answer {
	if q.Leaver != "" {
		return g.answerLeaver(q)
	}
	return g.keeper.answer(q)
}

// want returns what this host would start, and the report from which that follows.
func (g *Access) want() (Run, Report) {
	var r Report
	var hosts []string
	g.keeper.mu.Lock()
	if p := g.keeper.own.parts[g.name]; p != nil {
		r = p.Report
		hosts = p.hosts
	}
	g.keeper.mu.Unlock()
	s := g.members.Scope()
	return Run{Group: g.name, Service: true, Addresses: s.Addresses, Items: r.Listed, Hosts: union(hosts, s.Hosts)}, r
}

// Inherited reports whether the group's service may run on this host from before its agent began, and whether a hook has
// started it.
func (g *Access) Inherited() (mayRun, hooked bool) {
	g.keeper.mu.Lock()
	defer g.keeper.mu.Unlock()
	runs := filter(g.keeper.own.left, func(r Run) bool { return r.Service && r.Group == g.name })
	return len(runs) > 0, slices.ContainsFunc(runs, Run.hooked)
}

// TakeReset returns the group's items after whose failed stop the watchdog has reset this host, each only once.
func (g *Access) TakeReset() (items []string) {
	g.keeper.mu.Lock()
	defer g.keeper.mu.Unlock()
	o := &g.keeper.own
	if p := o.parts[g.name]; p != nil {
		items = filter(p.Listed, func(name string) bool { return o.reset[name] })
	}
	for _, name := range items {
		delete(o.reset, name)
	}
	return items
}

// Awaited reports whether another host waits for the stop of what the group runs on this one.
func (g *Access) Awaited() bool {
	g.keeper.mu.Lock()
	defer g.keeper.mu.Unlock()
	p := g.keeper.own.parts[g.name]
	return p != nil && p.awaited
}

// Suspects reports whether the log has another host as dirty for a resource of the group. It does not block.
func (g *Access) Suspects() bool {
	want, _ := g.want()
	return slices.ContainsFunc(g.gather(g.keeper.Records(), nil, want, true), func(s *suspect) bool { return len(s.runs) > 0 })
}

// Failures returns the hosts, this one included, that have failed to stop a resource of the group. It does not block.
func (g *Access) Failures() (hosts []Suspect) {
	concerns := g.concerns()
	self := g.keeper.log.Self()
	for _, r := range append(filter(g.keeper.Records(), func(r Record) bool { return !self.owns(r) }), Record{Writer: self, Runs: g.keeper.ownRuns()}) {
		var items []string
		runs := filter(r.Runs, concerns)
		for _, run := range runs {
			items = union(items, run.Items)
		}
		if failure := firstFailure(runs); failure != "" {
			hosts = append(hosts, Suspect{
				Identity: Identity{r.ID, r.Name, r.Address}, Finding: Failed, Failure: failure,
				Items: strings.Join(items, ", "), ItemCount: len(items),
			})
		}
	}
	return hosts
}

// concerns returns a test for the runs that an operator sees in this group. The default group has those of the groups
// that do not run here.
func (g *Access) concerns() func(Run) bool {
	want, _ := g.want()
	g.keeper.mu.Lock()
	running := slices.Collect(maps.Keys(g.keeper.own.parts))
	g.keeper.mu.Unlock()
	return func(r Run) bool {
		return r.Group == g.name || r.blocks(want) || (g.name == "" && !slices.Contains(running, r.Group))
	}
}

// The limits of [Access.Flush].
const (
	cleanFlush  = time.Second
	failedFlush = 10 * time.Second
)

// Flush blocks until the log has this host's last report, for a limited time. After a failed stop, Flush also tells the
// other hosts, whose copies of the log may lag.
func (g *Access) Flush(ctx context.Context) {
	own := func(r Run) bool { return r.Group == g.name }
	failed := firstFailure(filter(g.keeper.ownRuns(), own)) != ""
	limit := cleanFlush
	if failed {
		limit = failedFlush
	} else if !slices.ContainsFunc(g.keeper.ownRecord().Runs, own) {
		return
	}
	flushing, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	// The write comes before the calls, which pass on only a committed record.
	if g.keeper.flush(flushing) != nil || !failed {
		return
	}
	ctx, cancel = context.WithTimeout(ctx, max(time.Second, g.members.Scope().Detect))
	defer cancel()
	var telling sync.WaitGroup
	defer telling.Wait()
	for _, p := range g.members.Peers() {
		if p.Candidate && !p.Absent {
			telling.Go(func() { _, _ = g.members.Ask(ctx, p.ID, Question{Own: g.keeper.ownRecord()}) }) // it learns from the log too
		}
	}
}

// Remains blocks until the log has this host's state, and returns what may still run here. It is empty for a clean host.
func (k *Keeper) Remains(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, failedFlush)
	defer cancel()
	if err := k.flush(ctx); err != nil {
		return "", err
	}
	if runs := k.ownRuns(); len(runs) > 0 {
		return cmp.Or(firstFailure(runs), "its stop is not verified yet"), nil
	}
	return "", nil
}
