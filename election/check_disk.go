package election

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/castingvote"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/raftio"
)

// CheckDisk returns why [Open] would refuse a data directory. It uses the fields Name, Address, Disk, Machine and
// Log of cfg. It may write to the disk, and closes it.
func CheckDisk(cfg Config) error {
	self, members, err := readMembers(cfg)
	if err != nil {
		return err
	}
	return checkAddress(members, self, cfg.Name, raft.ServerAddress(cfg.Address.String()))
}

// MemberAddress returns the address at which its cluster knows the host of a data directory, or the zero value if the
// host is no member. It uses cfg as [CheckDisk] does.
func MemberAddress(cfg Config) (netip.AddrPort, error) {
	self, members, err := readMembers(cfg)
	for _, s := range members.Servers {
		if s.ID == self {
			return netip.ParseAddrPort(string(s.Address))
		}
	}
	return netip.AddrPort{}, err
}

// readMembers returns this host's ID and the members of its cluster, and closes the disk.
func readMembers(cfg Config) (self raft.ServerID, members raft.Configuration, err error) {
	st := &datadir.Store{Disk: cfg.Disk}
	err = raftio.Contain(func() error {
		id, err := st.Identify(cfg.Machine)
		if err != nil || id.Cluster == "" {
			return err
		}
		if _, err := castingvote.Load(st); err != nil {
			return err
		}
		self = raft.ServerID(id.ID)
		_, wire := raft.NewInmemTransport(raft.ServerAddress(cfg.Address.String()))
		c := raft.DefaultConfig()
		c.LocalID = self
		c.Logger = raftio.NewLogger(cfg.Log)
		if members, err = raft.GetConfiguration(c, cluster.NewMachine(nil), st, st, st, wire); err != nil {
			return fmt.Errorf("data directory: open the log and the snapshots: %w", err)
		}
		return nil
	})
	return self, members, errors.Join(err, st.Close())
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
