package election

import (
	"context"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/recovery"
)

// OpenRecovery reads a member's disk. It uses the fields Address, Detect, Disk,
// Machine, Dial and Log of cfg, and Store if the cluster has an object-store
// witness. group opens a named group's disk. It fails on a host that belongs to
// no cluster. It closes the disk on error; otherwise [Recovery.Close] does.
func OpenRecovery(cfg Config, group func(name string) (datadir.Disk, error)) (*Recovery, error) {
	r, err := recovery.Open(recovery.Config{
		Address: cfg.Address,
		Detect:  cfg.Detect,
		Disk:    cfg.Disk,
		Machine: cfg.Machine,
		Dial:    cfg.Dial,
		Store:   cfg.Store,
		Log:     cfg.Log,
	}, group)
	return (*Recovery)(r), err
}

// Perform makes this host, under a new ID, the only member of a new cluster,
// and returns that cluster's ID. The replicated state of the old cluster and
// its groups is kept, except for the members, the CA and the tokens. lost must
// list every other member by name or ID, and Perform fails if any of them
// responds. If it is interrupted, this host belongs to no cluster until it is
// run again.
func (r *Recovery) Perform(ctx context.Context, lost []string) (founded string, err error) {
	return (*recovery.Recovery)(r).Perform(ctx, lost)
}

// Close closes the disk.
func (r *Recovery) Close() error { return (*recovery.Recovery)(r).Close() }
