// Package controltest has a small working model of a cluster, for tests of code that asks a daemon.
// The model keeps the promises of control.Daemon. It has no clock, no network and no kernel:
// everything happens at once, at the instant [Now]. All methods may be called from any goroutine.
//
// Deprecated: The model is no longer extended, and may differ from the daemon. Test against a running vipd.
package controltest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/events"
)

// Now returns the only instant of the model: three in the morning.
func Now() time.Time { return time.Date(2026, 11, 23, 3, 0, 0, 0, time.UTC) }

// ClusterID is the id of the one cluster that the model can have.
const ClusterID = "3f9c2b7e"

// Cluster is the whole model: all hosts, and the one cluster that some of them form.
type Cluster struct {
	mu      sync.Mutex
	name    string // the group's name; "" for the default group
	address string // the VIP
	groups  []*Cluster
	hosts   []*Host
	members []string // by name, in the order in which they joined
	voters  []string // the members that vote
	holder  string   // "" while no host holds
	term    uint64
	history []control.Change // the newest first
	asked   bool             // an operator requested the newest change
	paused  []string         // by name
	frozen  *control.Frozen
	tokens  []control.Token // the newest first
	drills  []control.Drill // the newest first

	appointment *control.Appointment
	witness     string // the URL of its store; "" for none
	cut         bool

	rotations int
}

// Host is one host of the model, and a control.Daemon.
type Host struct {
	cluster       *Cluster
	name, address string
	level         control.LogLevel
	reloaded      bool
}

var _ control.Daemon = (*Host)(nil)

// NewCluster returns a model with up to nine hosts of these names, at the addresses 10.11.12.4 and
// up. No host is a member of a cluster yet.
func NewCluster(names ...string) *Cluster {
	c := &Cluster{address: "42.159.241.126"}
	for i, name := range names {
		c.hosts = append(c.hosts, &Host{cluster: c, name: name, address: fmt.Sprintf("10.11.12.%d", 4+i), level: control.LogLevel{Level: "info"}})
	}
	return c
}

// Group adds a group of addresses, which the member holder holds first. The members are those that the
// cluster has now.
func (c *Cluster) Group(name, address, holder string) *Cluster {
	c.mu.Lock()
	defer c.mu.Unlock()
	var names []string
	for _, h := range c.hosts {
		names = append(names, h.name)
	}
	g := NewCluster(names...)
	g.name = name
	g.address = address
	g.members = slices.Clone(c.members)
	g.promoteMembers()
	g.give(holder, "the first holder")
	c.groups = append(c.groups, g)
	return g
}

// Host returns the host of that name, nil if there is no such host.
func (c *Cluster) Host(name string) *Host {
	i := slices.IndexFunc(c.hosts, func(h *Host) bool { return h.name == name })
	if i < 0 {
		return nil
	}
	return c.hosts[i]
}

// Cut partitions all hosts from each other: from now on no host holds.
func (c *Cluster) Cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut = true
	c.holder = ""
}

// give makes to the holder, in a new term.
func (c *Cluster) give(to, reason string) {
	if c.holder == to {
		return
	}
	c.term++
	change := control.Change{Time: Now(), From: c.holder, To: to, Term: c.term, Reason: reason, Measured: "exact"}
	c.history = slices.Insert(c.history, 0, change)
	c.holder = to
	c.asked = false
}

// giveOnOrder is [Cluster.give] at an operator's request.
func (c *Cluster) giveOnOrder(to, reason string) {
	c.give(to, reason)
	c.asked = true
}

// Events implements control.Daemon. The model reports only changes of holder,
// which all members see.
func (h *Host) Events(ctx context.Context, after uint64) ([]events.Event, error) {
	unlock, err := h.lock(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	var found []events.Event
	for i, change := range slices.Backward(h.cluster.history) {
		number := uint64(len(h.cluster.history) - i) //nolint:gosec // at least 1
		if number > after && h.cluster.has(h.name) {
			details := fmt.Sprintf(`{"from":%q,"to":%q,"term":%d,"reason":%q}`, change.From, change.To, change.Term, change.Reason)
			found = append(found, events.Event{
				Number: number, Time: change.Time, Kind: "holder_changed", Level: "info", Message: "holder changed", Details: json.RawMessage(details),
			})
		}
	}
	return found, nil
}

// Evidence implements control.Daemon. The clocks of all hosts agree.
func (h *Host) Evidence(ctx context.Context, _ control.Period) (control.Evidence, error) {
	var e control.Evidence
	for _, name := range h.memberNames() {
		found, err := h.cluster.Host(name).Events(ctx, 0)
		if err != nil {
			return e, err
		}
		e.Members = append(e.Members, control.Account{Name: name, Complete: Now(), Events: found})
	}
	return e, nil
}

func (h *Host) memberNames() []string {
	h.cluster.mu.Lock()
	defer h.cluster.mu.Unlock()
	return slices.Clone(h.cluster.members)
}

// promoteMembers gives all members a vote, unless the cluster has two members and no witness.
func (c *Cluster) promoteMembers() {
	if len(c.members) != 2 || c.witness != "" {
		c.voters = slices.Clone(c.members)
	}
}

func (c *Cluster) has(name string) bool { return slices.Contains(c.members, name) }

// drop takes a member out of the cluster.
func (c *Cluster) drop(name string) {
	is := func(m string) bool { return m == name }
	c.members = slices.DeleteFunc(c.members, is)
	c.voters = slices.DeleteFunc(c.voters, is)
}

// lock locks the model unless ctx has ended.
func (h *Host) lock(ctx context.Context) (unlock func(), err error) {
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	h.cluster.mu.Lock()
	return h.cluster.mu.Unlock, nil
}

// needLeader rejects a command that needs a leader if there is none.
func (c *Cluster) needLeader() error {
	if c.holder != "" {
		return nil
	}
	return noLeader()
}

func noLeader() error {
	return &control.Error{
		Message: "there is no leader now",
		Advice: "an election takes about the detect time; if this lasts, too few members reach each other: see `vipd status`;" +
			" after permanent quorum loss: `vipd recover --help`",
		Code: control.CodeNoLeader,
	}
}

func (c *Cluster) needMember(name string) error {
	if c.has(name) {
		return nil
	}
	return &control.Error{Message: fmt.Sprintf("there is no member %q", name), Advice: "`vipd status` lists the members", Code: control.CodeUsage}
}
