package daemon

import (
	"context"
	"net"
	"net/netip"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
)

// Inspector is the part of a [Platform] with which a host verifies that it could take over.
type Inspector interface {
	// Probes returns the probes of the machine.
	Probes(*config.Config) []hostreport.Probe
	// OwnSubnet reports whether the interface of a has an address in its subnet, other than a VIP.
	OwnSubnet(a vip.Address, isVIP func(netip.Addr) bool) bool
	// DialService connects to a TCP port as a client would.
	DialService(ctx context.Context, address string) (net.Conn, error)
}
