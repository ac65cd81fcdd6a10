package dirty

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/fence/watchdog/watchdogtest"
	"github.com/vipd/vipd/internal/wait"
)

const (
	detect   = 2 * time.Second
	stopTime = time.Minute
)

var errDown = errors.New("no answer")

// site is a cluster of three hosts with one log. Only the goroutine of the test changes how it behaves.
type site struct {
	t             *testing.T
	vm1, vm2, vm3 *machine

	mu               sync.Mutex
	records          []Record
	writes, releases int
	contends         bool       // another write always comes first
	late             []Record   // writes that have timed out, and may still arrive
	unreleased       []Identity // of each group

	noLeader, delays bool
	fencingPair      bool
	outage           time.Duration
	elected          time.Time
	leader           string
	voters           []string
}

// machine is a host with one process of the daemon.
type machine struct {
	*site
	Writer
	keeper *Keeper
	groups map[string]*Access

	note, stopFailure                string
	addresses, hosts                 []string
	silent, mute, removed, lags      bool
	unmanaged, leaseLost             bool
	witness, absent                  bool
	stateErr, confirmErr, releaseErr error
	confirmations, questionsSent     int
	doubted                          []string
	catchUpTime                      time.Duration
	probes                           []probe
	follows                          bool // it does not know who is absent
	formerID                         string
	staleCopy                        []Record // not nil: its copy of the log stays at these records

	dog      watchdogtest.Kernel
	process  *watchdogtest.Process
	watchdog watchdog.Settings
	leases   map[string]uint64
	held     uint64
	noDevice bool
	expired  []string
}

type probe struct {
	since time.Time
	all   bool
}

func inSite(t *testing.T, test func(s *site)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, elected: time.Now()}
		s.vm1, s.vm2, s.vm3 = s.newMachine("vm1"), s.newMachine("vm2"), s.newMachine("vm3")
		test(s)
	})
}

func (s *site) newMachine(name string) *machine {
	m := &machine{site: s, ID: "id-" + name, Name: name, Address: name + ":7600", Machine: name, Version: "2"}
	m.addresses, m.hosts = []string{"192.0.2.1"}, []string{"vm1", "vm2", "vm3"}
	m.start("first")
	return m
}

// start begins a new process.
func (m *machine) start(boot string) {
	if m.process != nil {
		m.process.Kill()
	}
	m.process = m.dog.Start()
	m.keeper, m.groups = NewKeeper(m, boot, m.process, zap.NewNop()), make(map[string]*Access)
}

func (m *machine) identity() Identity { return Identity{m.ID, m.Name, m.Address} }

func (m *machine) in(name string) *Access {
	if m.groups[name] == nil {
		m.groups[name] = m.keeper.Group(name, m, groupDaemon{m, name})
	}
	return m.groups[name]
}

// groupDaemon implements [Daemon] for one group of a machine.
type groupDaemon struct {
	m     *machine
	group string
}

func (groupDaemon) Defers(_ Identity, lasted, led time.Duration) bool { return led < lasted }
func (groupDaemon) StopTime() time.Duration                           { return stopTime }
func (d groupDaemon) CanFence() bool                                  { return !d.m.noDevice }
func (d groupDaemon) Expired(host string)                             { d.m.expired = append(d.m.expired, host) }

func (d groupDaemon) Confirm(context.Context) error { return d.m.confirm(d.group) }

func (d groupDaemon) CatchUp(context.Context) { time.Sleep(d.m.catchUpTime) }

func (d groupDaemon) Runs(_ context.Context, id string) bool { return !d.m.find(id).silent }

func (d groupDaemon) Watchdog() (s watchdog.Settings) {
	d.m.with(func() { s = d.m.watchdog })
	return s
}

func (d groupDaemon) Lease() (term uint64) {
	d.m.with(func() { term = d.m.leases[d.group] })
	return term
}

func (d groupDaemon) Probe(since time.Time, all bool) []string {
	d.m.with(func() { d.m.probes = append(d.m.probes, probe{since, all}) })
	return d.m.doubted
}

func (s *site) find(id string) *machine {
	all := []*machine{s.vm1, s.vm2, s.vm3}
	return all[slices.IndexFunc(all, func(m *machine) bool { return m.ID == id || m.formerID == id })]
}

// tell reports for a group, and has the report written.
func (m *machine) tell(group string, r Report) {
	m.in(group).Report(r)
	if m.keeper.outdated() {
		_, _ = m.keeper.sync(m.t.Context()) // the test looks at the effect
	}
}

// The reports of an exclusive group with the item disk.
func clean() Report {
	return Report{Service: Stopped, Exclusive: true, Listed: []string{"disk"}, Items: map[string]Item{"disk": {State: Stopped}}}
}

func marked() Report {
	r := clean()
	r.Term, r.Marked, r.Serves = 3, true, true
	return r
}

func stopping() Report {
	r := clean()
	r.Term, r.Service, r.Items["disk"] = 3, MayRun, Item{State: MayRun}
	return r
}

func serving() Report {
	r := stopping()
	r.Marked, r.Serves = true, true
	return r
}

func failed() Report {
	r := stopping()
	r.Service, r.Items["disk"] = Stopped, Item{State: MayRun, Failure: "busy"}
	return r
}

func unprobed() Report {
	r := clean()
	r.Service, r.Items["disk"] = Unknown, Item{}
	return r
}

func plain(r Report) Report { r.Exclusive = false; return r }

func withOCF(r Report) Report {
	item := r.Items["disk"]
	item.OCF = true
	r.Items["disk"] = item
	return r
}

func hooksOnly(r Report) Report { r.Items, r.Listed = nil, nil; return r }

var findings = [...]string{"silent", "returning", "mute", "stopping", "failed", "serving", "unverified", "resetting", "unmanaged"}

// finds checks the result of a survey, such as "vm1 failed: busy".
func (m *machine) finds(group string, r Report, want string) []Suspect {
	m.t.Helper()
	m.in(group).Report(r)
	hosts, err := m.in(group).Survey(m.t.Context(), m.Scope().Unreleased)
	var found []string
	for _, h := range hosts {
		found = append(found, strings.TrimSuffix(fmt.Sprintf("%s %s: %s", h.Name, findings[h.Finding], h.Failure), ": "))
	}
	if err != nil {
		found = append(found, err.Error())
	}
	if got := strings.Join(found, ", "); got != want {
		m.t.Errorf("%s finds %q, want %q; the log has %+v", m.Name, got, want, m.records)
	}
	return hosts
}

func (s *site) apply(r Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	text, _ := json.Marshal(r)
	var stored Record
	_ = json.Unmarshal(text, &stored)
	s.records = Newest(s.records, stored)
}

func (s *site) deliverLate() {
	for _, r := range s.late {
		s.apply(r)
	}
	s.late = nil
}

func (m *machine) Self() Writer             { return m.Writer }
func (m *machine) Changed() <-chan struct{} { return nil }
func (m *machine) EndedClean() string       { return m.note }
func (m *machine) SetEndedClean(p string)   { m.note = p }
func (m *machine) IsFencingPair() bool      { return m.fencingPair }

func (m *machine) Records() []Record {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.lags {
		return nil
	}
	if m.staleCopy != nil {
		return slices.Clone(m.staleCopy)
	}
	return slices.Clone(m.records)
}

func (m *machine) Write(_ context.Context, r *Record) ([]Record, error) {
	m.mu.Lock()
	m.writes++
	noLeader := m.noLeader
	m.mu.Unlock()
	switch {
	case noLeader:
		return nil, errDown
	case r != nil && m.delays:
		m.late = append(m.late, *r)
		return nil, errDown
	case r != nil && m.contends:
		m.mu.Lock()
		m.records[0].Number++
		m.mu.Unlock()
	case r != nil:
		m.apply(*r)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	// Like a real leader, it leaves out the clean records of IDs that are no longer in use.
	return filter(m.records, func(o Record) bool {
		isInUse := slices.Contains([]string{m.vm1.ID, m.vm2.ID, m.vm3.ID}, o.ID)
		return isInUse || len(o.Runs) > 0 || (r != nil && o.Key == r.Key)
	}), nil
}

func (m *machine) Peers() (all []Peer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, o := range []*machine{m.vm1, m.vm2, m.vm3} {
		if o != m && !o.removed {
			all = append(all, Peer{
				Identity: o.identity(), StopFailure: o.stopFailure, Held: o.held,
				Candidate: !o.witness, Heard: !o.silent, Absent: o.absent && !m.follows, Unmanaged: o.unmanaged,
			})
		}
	}
	return all
}

func (m *machine) Scope() Scope {
	m.mu.Lock()
	defer m.mu.Unlock()
	return Scope{
		Addresses: m.addresses, Hosts: m.hosts, Unreleased: slices.Clone(m.unreleased),
		Voters: m.voters, Leader: m.leader, Term: 4, Detect: detect,
	}
}

func (m *machine) HasLease() bool { return !m.leaseLost }

func (m *machine) Outage() (lasted, led time.Duration) { return m.outage, time.Since(m.elected) }
func (m *machine) AwaitState(context.Context) error    { return m.stateErr }

// reach returns the error of a call to a member.
func (m *machine) reach(id string) (*machine, error) {
	o := m.find(id)
	if o.silent || o.mute {
		return o, errDown
	}
	return o, nil
}

func (m *machine) Ask(_ context.Context, id string, q Question) (Answer, error) {
	m.mu.Lock()
	m.questionsSent++
	m.mu.Unlock()
	o, err := m.reach(id)
	if err != nil {
		return Answer{}, err
	}
	return (&Access{keeper: o.keeper, members: o}).Answer(q), nil
}

// Reserve and FenceFrom are for the fencer. The records start no fence.
func (m *machine) Reserve(context.Context, string, time.Duration) error {
	m.t.Error("the records have reserved a fence")
	return errDown
}

func (m *machine) FenceFrom(context.Context, string, Order) error {
	m.t.Error("the records have asked for a fence")
	return errDown
}

// awaitProof waits for other proof about a host, as the fence of a dead device does. It reports whether that came.
func (m *machine) awaitProof(other *machine, limit time.Duration) bool {
	ctx, stop := m.in("").CancelOnProof(m.t.Context(), other.ID)
	defer stop()
	wait.Sleep(ctx, limit)
	return errors.Is(context.Cause(ctx), ErrProved)
}

func (m *machine) ConfirmOn(ctx context.Context, id string) error {
	o, err := m.reach(id)
	if err != nil {
		return err
	}
	return o.in("").ConfirmHere(ctx)
}

func (m *machine) Acquit(_ context.Context, id string, term uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if term == 0 {
		m.t.Error("a release without a term has no effect")
	}
	if m.releases++; m.noLeader {
		return errDown
	} else if m.releaseErr != nil {
		return m.releaseErr
	}
	m.unreleased = slices.DeleteFunc(m.unreleased, func(o Identity) bool { return o.ID == id })
	m.find(id).stopFailure = ""
	return nil
}

func (m *machine) inherits(group string) bool {
	mayRun, _ := m.in(group).Inherited()
	return mayRun
}

// confirm does what a group's agent does with a confirmation.
func (m *machine) confirm(group string) error {
	if m.confirmations++; m.confirmErr != nil {
		return m.confirmErr
	}
	if _, r := m.in(group).want(); r.Items != nil {
		r.Items = maps.Clone(r.Items)
		for name, item := range r.Items {
			if item.Failure != "" {
				r.Items[name] = Item{State: Stopped}
			}
		}
		m.in(group).Report(r)
	}
	return nil
}

func (*machine) Fences() fence.Board { return nil }

func (m *machine) ReportUnmanaged(unmanaged bool) { m.unmanaged = unmanaged }

func (*machine) AwaitReport(context.Context) {}

func (m *machine) ForgetUnmanaged(_ context.Context, id string) error {
	m.find(id).unmanaged = false
	return nil
}
