package preflight

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/ports"
)

// MemberAddress returns the address at which the cluster knows this host, if the host still has that IP. Otherwise it
// returns node.address. It does so too if the data directory cannot be read, which the daemon's start then reports.
func MemberAddress(ctx context.Context, cfg *config.Config) netip.AddrPort {
	configured := cfg.Node.Address
	if _, err := os.Stat(filepath.Join(cfg.DataDir, "raft.db")); err != nil {
		return configured
	}
	disk, err := datadir.Open(cfg.DataDir, zap.NewNop())
	if err != nil {
		return configured
	}
	known, err := election.MemberAddress(election.Config{Address: configured, Disk: disk, Machine: datadir.MachineID(), Log: zap.NewNop()})
	if err != nil || !known.IsValid() || known == configured || ports.TryAddress(ctx, known.Addr()) != nil {
		return configured
	}
	return known
}
