package daemon

import (
	"context"
	"net/netip"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/daemon/internal/preflight"
)

// Try runs preflight checks: it returns why a daemon with this configuration
// could not run on this host or, when run as root, could not hold the VIPs. It
// changes nothing.
func Try(ctx context.Context, cfg *config.Config) error { return preflight.Try(ctx, cfg) }

// AwaitsCutover reports whether a daemon with this configuration would only wait, because this host is in no cluster
// and keepalived manages one of the VIPs here.
func AwaitsCutover(cfg *config.Config) bool { return preflight.AwaitsCutover(cfg) }

// StoredCluster returns the ID of the cluster in a data directory that no daemon has open, or "".
func StoredCluster(dataDir string) (string, error) { return preflight.StoredCluster(dataDir) }

// MemberAddress returns the address with which a daemon that does not run yet must start: the one that its cluster
// knows if this host still has it, and otherwise node.address.
func MemberAddress(ctx context.Context, cfg *config.Config) netip.AddrPort {
	return preflight.MemberAddress(ctx, cfg)
}
