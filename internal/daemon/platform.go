package daemon

import (
	"context"
	"net/netip"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

// Platform is all that a session needs of the operating system for its VIPs. No part is optional, so a
// simulation runs every feature.
type Platform interface {
	agent.Kernel
	lease.Gate
	Inspector

	Tickle([]cluster.Connection) error             // see [vip.Binder.Tickle]
	Deadline() lease.Instant                       // when the gate closes; 0 if there is no gate
	Broken() error                                 // why the gate is inactive, as of the last Check; nil if it is active
	Watch(ctx context.Context, ready func()) error // watches for changes until ctx is done; calls ready once watching
	Changed() <-chan struct{}                      // signalled when interfaces, addresses or filters have changed
	Foreign() ([]string, error)                    // see [vip.Binder.ForeignUngated]
	Owners(questions int) ([]vip.Owner, error)     // the other hosts that answer for the addresses
	Dropped() uint64                               // packets that the gate has dropped since Arm
	Announced() uint64                             // see [vip.Binder.Announced]
	Relay() Relay                                  // nil if the relay is disabled or unavailable
	Close() error                                  // closes the gate and removes the VIPs; the closed gate stays
	Clear() error                                  // removes the VIPs and the gate

	// Change applies a new configuration. Unchanged VIPs are not touched. A
	// removed VIP is unbound before the gate stops covering it. A new VIP is
	// covered by the gate before it is bound for validFor; if that is 0, it is
	// not bound. On error nothing has changed.
	Change(next vip.Config, validFor time.Duration) error

	// Adopt replaces Arm after a restart: the VIPs stay, and SetDeadline from now on controls the gate that the previous
	// process has left, or one that has replaced it. Work that would delay the elections waits until settled is closed.
	Adopt(settled <-chan struct{}) error
	// Withhold puts exactly these addresses behind a gate that never opens. They must be behind no other gate.
	Withhold(addresses []vip.Address) error

	// Cloud returns the driver for the key cloud.
	Cloud(cloud.Target) cloud.Driver

	Routes() route.Status            // the state of the group's routes and rules
	RelayUsage() vip.RelayUsage      // the state of the relay's table; does not block
	StaticRoutes() ([]string, error) // the routes that vipd does not manage

	// The network of the VIPs; see the functions of the same names in packages vip and health.

	Config() vip.Config
	Added() []vip.Address // the VIPs that the last Change added, or all if that was before a restart
	SendAnnouncements(some []vip.Address, replies bool) error
	OwnersOf(some []vip.Address) ([]vip.Owner, error) // Owners with one probe for some of the VIPs
	AwaitLinkChange(ctx context.Context) error
	AwaitClaim(ctx context.Context) (vip.Owner, error)
	ResolvePeers(ctx context.Context, peers func() ([]netip.Addr, time.Duration)) error
	Stations() ([]vip.Station, error)
	InSubnet(vip.Address) bool
	Neighbours(link string) ([]string, error)
	Resolve(some []vip.Address, enough func([]vip.Owner) bool) ([]vip.Owner, error)
	ProbeOnce(context.Context, health.Probe) error
	Contest(ctx context.Context, groups []vip.Config, node netip.Addr) ([]vip.Owner, error)
	Served(ctx context.Context, cfg vip.Config, ports []uint16) netip.AddrPort
}
