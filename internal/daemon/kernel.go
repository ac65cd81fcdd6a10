package daemon

import (
	"context"
	"net/netip"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/daemon/placement"
	"github.com/vipd/vipd/internal/daemon/readiness"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

// Kernel is a group's state in the kernel. Its parts are one value, because a VIP must never be bound without its gate.
type Kernel interface {
	Gate
	Addresses
	Traffic
}

// Gate lets the packets for the VIPs pass until its deadline.
type Gate interface {
	lease.Gate
	Arm() error // installs a closed gate
	// Adopt replaces Arm after a restart: the VIPs stay, and SetDeadline from now on controls the gate that the previous
	// process has left, or one that has replaced it. Work that would delay the elections waits until settled is closed.
	Adopt(settled <-chan struct{}) error
	// Withhold puts exactly these addresses behind a gate that never opens. They must be behind no other gate.
	Withhold(addresses []vip.Address) error

	Deadline() lease.Instant                       // when the gate closes; 0 if there is no gate
	Check() error                                  // fails if the gate is not active
	Broken() error                                 // the result of the last Check
	Watch(ctx context.Context, ready func()) error // watches for changes until ctx is done; calls ready once watching
	Changed() <-chan struct{}                      // signalled when interfaces, addresses or filters have changed

	Close() error // closes the gate and removes the VIPs; the closed gate stays
	Clear() error // removes the VIPs and the gate
}

// Addresses are the VIPs with their routes; see agent.Kernel for the first five methods.
type Addresses interface {
	Bind(validFor time.Duration) error
	Bindable() error
	Unbind() error
	Bound() (bool, error)
	Present() ([]string, error)
	Foreign() ([]string, error) // see [vip.Binder.ForeignUngated]
	Routes() route.Status

	Config() vip.Config
	// Change applies a new configuration. Unchanged VIPs are not touched. A removed VIP is unbound before the gate stops
	// covering it. A new VIP is covered by the gate before it is bound for validFor; if that is 0, it is not bound. On
	// error nothing has changed.
	Change(next vip.Config, validFor time.Duration) error
	Added() []vip.Address // the VIPs that the last Change added, or all if that was before a restart
}

// Traffic makes clients follow the VIPs, and counts packets; see the methods of the same names in package vip.
type Traffic interface {
	SendAnnouncements(some []vip.Address, replies bool) error
	Connections() ([]cluster.Connection, error)
	ResetConnections() error
	Tickle([]cluster.Connection) error
	Relay() Relay // nil if the relay is disabled or unavailable

	Announced() uint64
	Dropped() uint64
	RelayUsage() vip.RelayUsage
}

// Relay is a session's interface to the relay; see [vip.Relay]. Each new gate has a new relay.
type Relay interface {
	SetMembers(members []netip.Addr, key uint32) error
	Greet(term uint64) error
	Holder() (member netip.Addr, known bool)
	Broken() error
}

// Segment answers the features' questions about the network of a group's VIPs. It changes nothing.
type Segment interface {
	placement.Segment
	lanwatch.Wire
	readiness.Network
}
