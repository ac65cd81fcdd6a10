package daemon

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/maintenance"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/daemon/placement"
)

// agentKernel is the kernel as a group's agent uses it.
type agentKernel struct {
	Kernel
	segment   Segment
	vips      *placement.Placer
	greet     func(term uint64) // see [traffic.RelayKeeper.Greet]
	sender    *lanwatch.Sender
	resets    *lanwatch.Resets
	tolerance func() time.Duration
	settings  func() *config.Config
	greeted   atomic.Uint64 // the term of the last greeting
	routed    atomic.Bool   // [config.IsRouted] as of the last Bind
}

// lifetime returns that of a bound VIP, without waiting for the kernel. Before the first Bind it is the longer one.
func (k *agentKernel) lifetime() time.Duration {
	return config.AddressLifetime(k.settings().Detect, k.routed.Load())
}

// beforeBind returns nil if the VIPs are granted and no other machine has them.
//
// It first points the members' relays at this host. From then on this host resets the previous holder's connections,
// and their clients reconnect at once through any member. One that still relayed to the previous holder would lose the SYN.
func (k *agentKernel) beforeBind() error {
	if l := k.vips.Node.Lease(); l.Held && k.greeted.Swap(l.Term) != l.Term {
		k.greet(l.Term)
	}
	k.routed.Store(config.IsRouted(k.vips.Active(), k.segment.Stations))
	return k.vips.MayBind()
}

// Bindable returns why Bind would fail, or nil. It tells the agent for how long to ignore an obstacle of the interfaces.
func (k *agentKernel) Bindable() error {
	err := k.vips.Bindable()
	if _, ok := errors.AsType[interface {
		error
		OfInterfaces()
	}](err); ok {
		return toleratedError{err, k.tolerance()}
	}
	return err
}

// Announce queues the announcements of all VIPs.
func (k *agentKernel) Announce() error { return k.sender.Announce(k.Config().Addresses) }

// AnnounceAdded queues those of the VIPs that the last reload added.
func (k *agentKernel) AnnounceAdded() error { return k.sender.Announce(k.Added()) }

// ResetConnections records a failure for the status.
func (k *agentKernel) ResetConnections() error { return k.resets.Note(k.Kernel.ResetConnections()) }

// Connections records a failure for the status.
func (k *agentKernel) Connections() ([]cluster.Connection, error) {
	found, err := k.Kernel.Connections()
	return found, k.resets.Note(err)
}

type toleratedError struct {
	error
	limit time.Duration
}

func (e toleratedError) Unwrap() error            { return e.error }
func (e toleratedError) Tolerance() time.Duration { return e.limit }

// reportingMover records the agent's failures to pass connections on, for the status.
type reportingMover struct {
	agent.Mover
	resets *lanwatch.Resets
}

func (m reportingMover) Bequeath(ctx context.Context, to cluster.Member, connections []cluster.Connection) error {
	return m.resets.Note(m.Mover.Bequeath(ctx, to, connections))
}

// agentElection is the election as the agent uses it.
type agentElection struct {
	*election.Node
	*fitness.Reporter
	*maintenance.Orders
	setTenure func(cluster.Tenure)
}

// SetTenure implements [agent.Election].
func (e agentElection) SetTenure(t cluster.Tenure) { e.setTenure(t) }

// lastHolder returns the member that has had the lease last, unless that is this host.
func (e agentElection) lastHolder() (cluster.Member, bool) {
	s := e.Status()
	for _, m := range s.Hosts() {
		if m.Name == s.History.Last().To && m.ID != s.ID {
			return m.Member, true
		}
	}
	return cluster.Member{}, false
}

// otherHosts returns the running members besides this host that can hold.
func (e agentElection) otherHosts() (others []cluster.Member) {
	s := e.Status()
	for _, m := range s.Hosts() {
		if m.ID != s.ID && !m.Witness && !m.Stopped {
			others = append(others, m.Member)
		}
	}
	return others
}
