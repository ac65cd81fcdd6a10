package spread

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
)

const detect = time.Second

// model is a cluster as the spreader of one host sees it. A member's ID is "id-" and its name.
type model struct {
	*Spreader
	t      *testing.T
	self   string
	groups []*election
	taken  []string // the groups that this host has asked for, in order
	refuse error    // the answer to these requests
}

// election is one group of a model.
type election struct {
	model   *model
	name    string
	leader  string // "" if there is none
	members []cluster.MemberStatus
	frozen  bool
	unheld  time.Duration
	spread  bool
	delay   time.Duration

	silent, cold, heldDown bool // the results of Ask, StartedCold and HeldDown
	asked                  int
}

// inCluster runs test on the host self, which has just joined the hosts a, b and c. Each letter of holders is the
// holder of a group; the groups are g0, g1 and so on.
func inCluster(t *testing.T, self, holders string, test func(m *model)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m := &model{t: t, self: self}
		for i, holder := range holders {
			e := &election{model: m, name: fmt.Sprint("g", i), leader: string(holder), spread: true}
			for _, name := range []string{"a", "b", "c"} {
				member := cluster.Member{ID: "id-" + name, Name: name, Able: true, Healthy: true, Addresses: []string{e.name}}
				e.members = append(e.members, cluster.MemberStatus{Member: member, Voter: true})
			}
			m.groups = append(m.groups, e)
		}
		m.start(false)
		test(m)
	})
}

// start makes a new spreader, as the start of the daemon does.
func (m *model) start(member bool) {
	var configured []string
	for _, e := range m.groups {
		if e.spread {
			configured = append(configured, e.name)
		}
	}
	m.Spreader = New(m.locals, configured, member, zap.NewNop())
}

func (m *model) locals() (all []Local) {
	for _, e := range m.groups {
		all = append(all, Local{Name: e.name, Node: e, Spread: e.spread, PreemptDelay: e.delay, Take: e.take})
	}
	return all
}

// change changes a member in all groups.
func (m *model) change(name string, f func(*cluster.MemberStatus)) {
	for _, e := range m.groups {
		f(e.member(name))
	}
}

// run runs the spreader for a time.
func (m *model) run(d time.Duration) {
	ctx, cancel := context.WithTimeout(m.t.Context(), d)
	defer cancel()
	m.Wake()
	if err := m.Run(ctx); err != nil {
		m.t.Fatal(err)
	}
}

// wantTaken runs the spreader for a time, and checks which groups it asks for.
func (m *model) wantTaken(d time.Duration, when string, want ...string) {
	m.t.Helper()
	m.taken = nil
	if m.run(d); !slices.Equal(m.taken, want) {
		m.t.Errorf("%s, %s asks for %q, want %q", when, m.self, m.taken, want)
	}
}

func (e *election) member(name string) *cluster.MemberStatus {
	return &e.members[slices.IndexFunc(e.members, func(m cluster.MemberStatus) bool { return m.Name == name })]
}

func (e *election) take(context.Context, string) error {
	m := e.model
	if m.taken = append(m.taken, e.name); m.refuse == nil {
		e.leader = m.self
	}
	return m.refuse
}

// Status has the contacts only on the leader.
func (e *election) Status() cluster.Status {
	s := e.withContacts()
	if !s.Leading {
		for i := range s.Members {
			s.Members[i].Contact = -1
		}
	}
	return s
}

func (e *election) withContacts() cluster.Status {
	s := cluster.Status{ID: "id-" + e.model.self, Leading: e.leader == e.model.self, Members: slices.Clone(e.members), Detect: detect, Unheld: e.unheld}
	if e.leader != "" {
		s.Leader = e.member(e.leader).Member
	}
	if e.frozen {
		s.Frozen = new(cluster.Freeze)
	}
	return s
}

func (e *election) Ask(context.Context) cluster.Status {
	if e.asked++; e.silent || e.leader == "" {
		return e.Status()
	}
	s := e.withContacts()
	s.Holding = &cluster.Holding{Held: true}
	return s
}

func (e *election) SetSpread(successor string, coldStart bool) {
	me := e.member(e.model.self)
	me.Successor, me.ColdStart = successor, coldStart
}

func (e *election) StartedCold() bool { return e.cold }
func (e *election) HeldDown() bool    { return e.heldDown }

func (e *election) setAddresses(addresses []string, none bool) {
	for i := range e.members {
		e.members[i].Addresses, e.members[i].NoAddress = addresses, none
	}
}
