package daemon

import (
	"net/netip"

	"github.com/vipd/vipd/internal/daemon/kernel"
	"github.com/vipd/vipd/vip"
)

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
