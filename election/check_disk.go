package election

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/inspect"
	"github.com/vipd/vipd/election/internal/pairing"
	"github.com/vipd/vipd/election/raftlog"
)

// CheckDisk returns why [Open] would refuse a data directory. It uses the fields Name, Address, Disk, Machine and
// Log of cfg. It may write to the disk, and closes it.
func CheckDisk(cfg Config) error {
	st := &datadir.Store{Disk: cfg.Disk}
	err := inspect.Contain(func() error { return checkStore(st, cfg) })
	return errors.Join(err, st.Close())
}

func checkStore(st *datadir.Store, cfg Config) error {
	id, err := st.Identify(cfg.Machine)
	if err != nil || id.Cluster == "" {
		return err
	}
	if _, err := pairing.Load(st); err != nil {
		return err
	}
	address := raft.ServerAddress(cfg.Address.String())
	_, wire := raft.NewInmemTransport(address)
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(id.ID)
	c.Logger = raftlog.New(cfg.Log)
	members, err := raft.GetConfiguration(c, cluster.NewMachine(nil), st, st, st, wire)
	if err != nil {
		return fmt.Errorf("data directory: open the log and the snapshots: %w", err)
	}
	return checkAddress(members, raft.ServerID(id.ID), cfg.Name, address)
}

func checkAddress(members raft.Configuration, self raft.ServerID, name string, address raft.ServerAddress) error {
	for _, s := range members.Servers {
		if s.ID == self && s.Address != address {
			return cluster.Mistake(fmt.Sprintf("node.address is %s, but the cluster knows this host at %s", address, s.Address),
				"restore the old value, run `vipd leave`, and then change it and join again; "+
					"if no host has the old address any more, run `vipd remove "+name+"` on another member, empty the data directory here, and join again; "+
					"if all hosts have new addresses, see \"Change a host's address\" in /usr/share/doc/vipd/docs/hosts.md")
		}
	}
	return nil
}
