package dirty

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// This file computes what may run on this host from the reports of its groups' agents. It does no I/O, and the keeper's
// lock guards all of it.
//
// Each running group has a part, which holds its agent's last report. A run that no agent reports on any more is called
// left: its group has ended, a reload has moved its item, or an earlier process has recorded it. A left run stays on
// record until an agent knows the state of its resources, or there is other proof. Forgetting a left run would let
// another host start a resource that still runs here.

// Report is what a group's agent knows about its own host.
type Report struct {
	// Term is the term of the group's last lease on this host.
	Term uint64
	// Service is the state of what the hooks start.
	Service State
	Failure string          // why the hook that had to stop the service has failed
	Items   map[string]Item // an item that is no longer in it was verified stopped
	Listed  []string        // the items that a start would start
	// Marked says that this host may start the service and the listed items at any moment.
	Marked bool
	Serves bool // it has the lease, and is not giving it up
	// Exclusive says that the log has all that may run. Otherwise it has only failed stops.
	Exclusive bool
	Ending    bool // the agent is shutting down, and will not repeat a stop that fails
	Fenced    bool // the group has fencing
	Lingers   bool // it keeps the service running for a while without a quorum
	Hooked    bool // a hook starts the service that may run
	Verified  bool // a hook has stopped the service since the agent began
	Presumed  bool // the service may run only because a reload has added it on the holder; nothing has started it
}

// part is the state of one group on this host.
type part struct {
	Report
	// addresses and hosts identify the group's resources after a rename: some of its VIPs, and the sorted keys of seen.
	addresses, hosts []string
	seen             map[string]time.Time // when each of hosts last had the group
	recorded         bool                 // what runs is for the log, even if the group is no longer exclusive
	inherited        string               // the failure of an earlier report, or of a left run that the group has taken over
	wasFenced        bool                 // this host was fenced for what runs, and has stayed on
	awaited          bool                 // another host waits for the stop of what runs

	// watchdog is the timeout of the watchdog that is armed for the group; 0 if none is.
	watchdog time.Duration
	// markedAt is when the group was last marked, or while it is unmarked the time of its last report. Probes on other
	// hosts count for a start only if they are newer.
	markedAt time.Time
}

// running returns what the agent says may run.
func (p *part) running(group string) Run {
	r := Run{Group: group, Term: p.Term, Service: p.Service == MayRun, Addresses: p.addresses, Hosts: p.hosts, Failure: p.Failure, Watchdog: p.watchdog}
	if p.Hooked {
		r.Addresses = append(slices.Clone(r.Addresses), hookMark)
	}
	for _, name := range slices.Sorted(maps.Keys(p.Items)) {
		if item := p.Items[name]; item.State == MayRun {
			r.Items = append(r.Items, name)
			r.Failure = cmp.Or(r.Failure, item.Failure)
		}
	}
	r.Failure = fmt.Sprintf("%.*s", maxFailure, cmp.Or(r.Failure, p.inherited))
	return r
}

// claimed returns what may run, and for a marked host also all that it may start at any moment.
func (p *part) claimed(group string) Run {
	r := p.running(group)
	if p.Marked {
		r.Service = true
		r.Items = union(r.Items, p.Listed)
	}
	return r
}

// isOnRecord reports whether the log must have r, which the group runs. A group that is not exclusive records only a
// failed stop, and only while its agent goes on: a crash would leave no record either.
func (p *part) isOnRecord(r Run) bool { return p.recorded || (r.Failure != "" && !p.Ending) }

// needsGuard reports whether a watchdog must be armed for the group. A standby that finds a resource running gets the time
// to stop it.
func (p *part) needsGuard(group string) bool {
	r := p.running(group)
	return p.Marked || (!r.empty() && r.Failure != "" && !p.wasFenced)
}

// own is what may run on this host. Only a verified stop, a new boot or somebody else's proof removes anything from it.
type own struct {
	// parts has the groups whose agents have reported and have not ended, by name.
	parts   map[string]*part
	left    []Run           // what no agent reports on: of an ended group, a moved item, or an earlier process
	stopped map[string]bool // the items, and by [Run.serviceKey] the services, whose earlier runs are over

	reset     map[string]bool // the items after whose failed stop the watchdog has reset this host
	releasing map[string]bool // the groups whose guards the log must lose
	// tenures has, for each group with fencing, the last term with a run on record. It becomes [Record.Tenures].
	tenures map[string]uint64
}

// newOwn returns the state of a host that knows of no run.
func newOwn() own {
	return own{parts: make(map[string]*part), stopped: make(map[string]bool), reset: make(map[string]bool), tenures: make(map[string]uint64)}
}

// update applies an agent's report.
func (o *own) update(group string, r Report) {
	p := o.parts[group]
	if p == nil {
		p = &part{seen: make(map[string]time.Time)}
		o.parts[group] = p
	}
	// What the new report no longer covers must be kept before the old report is replaced.
	o.leave(group, r)
	if !p.recorded { // only the failure keeps the run on record, and the earlier items stop after the failed one
		p.inherited = p.running(group).Failure
	}
	if !p.Marked {
		p.markedAt = time.Now()
	}
	p.Report = r
	// Once nothing runs, or a new start is intended, all that was noted about the old run is over.
	if idle := p.running(group).empty(); idle || r.Marked {
		p.inherited = ""
		p.wasFenced = false
		p.awaited = false
		p.recorded = p.recorded && !idle
	}
	p.recorded = p.recorded || r.Exclusive
	p.wasFenced = p.wasFenced && !r.Serves
	if p.claimed(group).empty() {
		p.watchdog = 0
	}
	// The left runs are settled last, against the new report.
	o.settle()
}

// await records that another host waits for the stop of what runs in a group.
func (o *own) await(group string) {
	if p := o.parts[group]; p != nil {
		p.awaited = !p.running(group).empty()
	}
}

// leave keeps what may run in a group, and what its next report knows nothing about.
func (o *own) leave(group string, next Report) {
	p := o.parts[group]
	r := p.running(group)
	r.Left = true
	r.Service = r.Service && next.Service == Unknown
	r.Items = filter(r.Items, func(name string) bool {
		item, listed := next.Items[name]
		o.stopped[name] = o.stopped[name] || !listed
		return listed && item.State == Unknown
	})
	if !p.wasFenced && p.isOnRecord(r) {
		o.left = append(o.left, r)
	}
}

// end records that a group's agent has ended.
func (o *own) end(group string) {
	if p := o.parts[group]; p != nil {
		unknown := make(map[string]Item)
		for name := range p.Items {
			unknown[name] = Item{}
		}
		o.leave(group, Report{Items: unknown})
		delete(o.parts, group)
		o.settle()
	}
}

// settle takes all that an agent knows the state of out of the left runs.
func (o *own) settle() {
	for group, p := range o.parts {
		o.stopped[serviceOf(group)] = o.stopped[serviceOf(group)] || p.Service == Stopped
		o.stopped[hookOf(group)] = o.stopped[hookOf(group)] || p.Verified
		for name, item := range p.Items {
			o.stopped[name] = o.stopped[name] || item.State == Stopped
		}
		for i := range o.left {
			p.takeOver(group, &o.left[i])
		}
	}
	o.left = filter(o.left, func(r Run) bool { return !r.empty() })
}

// takeOver removes from a left run what p knows the state of. A group that starts the service at the same VIPs is the
// old one under a new name. A guarded run stays with its own group, by whose lease a successor judges it.
func (p *part) takeOver(group string, r *Run) {
	if r.Watchdog > 0 && r.Group != group {
		r.Items = filter(r.Items, func(name string) bool { return p.Items[name].State != Stopped })
		return
	}
	// runs says whether the group has taken over anything that may still run. It then also takes over the left run's
	// guard, its place in the log and its failure.
	runs := false
	renamed := p.Marked && p.Service == MayRun && !p.Presumed && overlap(r.Addresses, p.addresses)
	sameGroup := r.Group == group
	hookMayRun := p.Hooked && p.Service == MayRun
	knowsHook := !r.hooked() || (p.Verified && sameGroup) || hookMayRun
	knowsService := renamed || (sameGroup && p.Service != Unknown)
	if r.Service && knowsHook && knowsService {
		r.Service = false
		runs = p.Service == MayRun
	}
	r.Items = filter(r.Items, func(name string) bool {
		runs = runs || p.Items[name].State == MayRun
		return p.Items[name].State == Unknown
	})
	if runs {
		p.watchdog = max(p.watchdog, r.Watchdog)
	}
	p.recorded = p.recorded || runs
	if runs && !p.Marked {
		p.inherited = cmp.Or(p.inherited, r.Failure)
	}
}

// afterReboot returns the runs of an earlier boot that are left. For a guarded run, the boot proves as much as a reset.
func (o *own) afterReboot(runs []Run) []Run {
	runs = slices.Clone(runs)
	for i, r := range runs {
		if r.Watchdog > 0 {
			for _, name := range r.Items {
				o.reset[name] = r.Failure != ""
			}
			runs[i].Items = nil
		}
	}
	return runs
}

// inherit adds what an earlier process has left. After a new boot, only the items remain until they are probed.
func (o *own) inherit(runs []Run, rebooted bool) {
	for _, r := range runs {
		key := r.serviceKey()
		if rebooted {
			o.stopped[key] = true
			o.stopped[serviceOf(r.Group)] = true
			r.Failure = ""
		}
		known := slices.ContainsFunc(o.left, func(l Run) bool { return l.Service && l.serviceKey() == key })
		r.Left = true
		r.Service = r.Service && !known && !o.stopped[key]
		r.Items = filter(r.Items, func(name string) bool {
			return !o.stopped[name] && !slices.ContainsFunc(o.left, func(l Run) bool { return l.Group == r.Group && slices.Contains(l.Items, name) })
		})
		o.left = append(o.left, r)
	}
	o.settle()
}

// acceptFence accepts a fence for some runs. A fence does not count for a group whose lease this host has. A host that
// has outlived its fence stops reporting the other runs, or the host would be fenced again and again.
func (o *own) acceptFence(proved func(Run) bool) {
	for group, p := range o.parts {
		if r := p.running(group); !r.empty() && !p.Serves && proved(r) {
			p.wasFenced = true
		}
	}
	o.acceptProof(proved)
}

// acceptProof accepts any proof for those runs about which this host knows nothing better.
func (o *own) acceptProof(proved func(Run) bool) {
	o.left = filter(o.left, func(r Run) bool {
		gone := proved(r)
		for _, key := range []string{serviceOf(r.Group), r.serviceKey()} {
			o.stopped[key] = o.stopped[key] || (gone && r.Service)
		}
		return !gone
	})
}

// lists reports whether a group has one of the items in its file.
func (o *own) lists(items []string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(o.parts)), func(p *part) bool { return overlap(p.Listed, items) })
}

// runs returns what the log must have. With live, it says which groups serve, and leaves out nothing. The guards that a
// reload is releasing are left out, so that the log loses them before the device does.
func (o *own) runs(live bool) []Run {
	all := o.all(live)
	for i, r := range all {
		if o.releasing[r.Group] {
			all[i].Watchdog = 0
		}
	}
	return all
}

// all returns the runs with the guards that are in force. Unless live is set, it leaves out what a group that is not
// exclusive runs without a failure.
func (o *own) all(live bool) (all []Run) {
	for _, group := range slices.Sorted(maps.Keys(o.parts)) {
		p := o.parts[group]
		r := p.claimed(group)
		r.Serves = live && p.Serves
		wanted := p.isOnRecord(r) || (live && r.Failure == "")
		if wanted && !r.empty() && !p.wasFenced {
			all = append(all, r)
		}
	}
	return append(all, o.left...)
}

// guarded returns the runs for which the watchdog must stay armed.
func (o *own) guarded() []Run {
	return filter(o.all(false), func(r Run) bool { return r.Watchdog > 0 })
}

// liftReleased ends the guards that are being released.
func (o *own) liftReleased() {
	for group := range o.releasing {
		if p := o.parts[group]; p != nil {
			p.watchdog = 0
		}
	}
	for i, r := range o.left {
		if o.releasing[r.Group] {
			o.left[i].Watchdog = 0
		}
	}
	o.releasing = nil
}

// noteTenures remembers the terms of the runs with fencing.
func (o *own) noteTenures(runs []Run) {
	for _, r := range runs {
		if p := o.parts[r.Group]; r.Watchdog > 0 || (p != nil && p.Fenced && !r.Left) {
			o.tenures[r.Group] = cmp.Or(r.Term, o.tenures[r.Group]) // a new process has had no lease yet
		}
	}
}

// unprobed returns the listed items whose state is not known yet.
func (o *own) unprobed() (all []Run) {
	for _, group := range slices.Sorted(maps.Keys(o.parts)) {
		p := o.parts[group]
		if items := filter(p.Listed, func(name string) bool { return p.Items[name].State == Unknown }); items != nil {
			all = append(all, Run{Group: group, Items: items, Hosts: p.hosts})
		}
	}
	return all
}

// rolloutTime is how long a host that has left a group still counts for a run that begins. It may have moved an item to
// another group, and this host's file may not say so yet.
const rolloutTime = time.Hour

// rescope applies a group's present VIPs and hosts. A group that is being removed has lost its VIPs already.
func (p *part) rescope(addresses, hosts []string) {
	if len(addresses) > 0 {
		// Sorted, so that a renamed group keeps the same ones whatever the order in its file.
		sorted := union(addresses, nil)
		p.addresses = sorted[:min(len(sorted), maxAddresses)]
	}
	// Hosts are forgotten only while nothing runs, since one of them may still have an item of the run in its file.
	if p.running("").empty() {
		maps.DeleteFunc(p.seen, func(_ string, at time.Time) bool { return time.Since(at) >= rolloutTime })
	}
	for _, name := range hosts {
		p.seen[name] = time.Now()
	}
	p.hosts = slices.Sorted(maps.Keys(p.seen))
}
