package daemon

import (
	"context"
	"net/netip"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/daemon/kernel"
	"github.com/vipd/vipd/vip"
)

// Kernel is a session's interface to the kernel's VIP and gate state.
type Kernel interface {
	agent.Kernel
	lease.Gate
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
}

// Relay is a session's interface to the relay; see [vip.Relay]. Each new gate
// has a new relay.
type Relay interface {
	SetMembers(members []netip.Addr, key uint32) error
	Greet(term uint64) error
	Holder() (member netip.Addr, known bool)
	Broken() error
}

// CloseGate installs a closed gate and leaves it in the kernel. It holds the
// socket lock, so no daemon can start meanwhile.
func CloseGate(cfg vip.Config) error { return kernel.CloseGate(cfg) }

// Release removes what a dead daemon left in the kernel, and returns the
// addresses removed. It holds the socket lock, so no daemon can start
// meanwhile.
func Release(cfg vip.Config) (removed []netip.Addr, err error) { return kernel.Release(cfg) }
