package election

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/castingvote"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/raftio"
)

// CheckDisk returns why [Open] would refuse a data directory. It uses the fields Name, Address, Disk, Machine and
// Log of cfg. It may write to the disk, and closes it.
func CheckDisk(cfg Config) error {
	stored, err := readMembers(cfg)
	if err != nil {
		return err
	}
	return checkAddress(stored.members, stored.self, cfg.Name, raft.ServerAddress(cfg.Address.String()))
}

// StoredMembers returns the ID of the host of a data directory, and the IDs, names and addresses of its cluster's
// members. It uses the fields Disk, Machine and Log of cfg, as [CheckDisk] does.
func StoredMembers(cfg Config) (self string, members []cluster.Member, err error) {
	stored, err := readMembers(cfg)
	for _, s := range stored.members.Servers {
		members = append(members, cluster.Member{ID: string(s.ID), Name: stored.names[string(s.ID)], Address: string(s.Address)})
	}
	return string(stored.self), members, err
}

// storedMembers is what a data directory has about the members.
type storedMembers struct {
	self    raft.ServerID
	members raft.Configuration
	names   map[string]string // by ID
}

// readMembers reads the disk, and closes it.
func readMembers(cfg Config) (stored storedMembers, err error) {
	st := &datadir.Store{Disk: cfg.Disk}
	err = raftio.Contain(func() error {
		id, err := st.Identify(cfg.Machine)
		if err != nil || id.Cluster == "" {
			return err
		}
		if _, err := castingvote.Load(st); err != nil {
			return err
		}
		stored.self = raft.ServerID(id.ID)
		_, wire := raft.NewInmemTransport(raft.ServerAddress(cfg.Address.String()))
		c := raft.DefaultConfig()
		c.LocalID = stored.self
		c.Logger = raftio.NewLogger(cfg.Log)
		snapshot := cluster.NewMachine(nil)
		if stored.members, err = raft.GetConfiguration(c, snapshot, st, st, st, wire); err != nil {
			return fmt.Errorf("data directory: open the log and the snapshots: %w", err)
		}
		stored.names = st.Names()
		for _, m := range snapshot.State().Members {
			stored.names[m.ID] = cmp.Or(stored.names[m.ID], m.Name)
		}
		return nil
	})
	return stored, errors.Join(err, st.Close())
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
