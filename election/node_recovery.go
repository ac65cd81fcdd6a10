package election

import "github.com/vipd/vipd/election/datadir"

// OpenRecovery reads a member's disk. It uses the fields Address, Detect, Disk,
// Machine, Dial and Log of cfg, and Store if the cluster has an object-store
// witness. group opens a named group's disk. It fails on a host that belongs to
// no cluster. It closes the disk on error; otherwise [Recovery.Close] does.
func OpenRecovery(cfg Config, group func(name string) (datadir.Disk, error)) (*Recovery, error) {
	return openRecovery(recoveryConfig{
		Address: cfg.Address,
		Detect:  cfg.Detect,
		Disk:    cfg.Disk,
		Machine: cfg.Machine,
		Dial:    cfg.Dial,
		Store:   cfg.Store,
		Log:     cfg.Log,
	}, group)
}
