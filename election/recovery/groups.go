package recovery

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/election/trust"
)

// oldLog is this host's log of a group from the old cluster.
type oldLog struct {
	cluster.GroupInfo
	*datadir.Store
}

// openGroups opens this host's logs of the old cluster's groups. A group for
// which it has no entries starts from scratch, at the term of the new cluster.
func (r *Recovery) openGroups() (logs []oldLog, err error) {
	for _, g := range r.machine.State().Groups {
		disk, err := r.group(g.Name)
		if err != nil {
			return logs, err
		}
		log := oldLog{g, &datadir.Store{Disk: disk}}
		known, err := raft.HasExistingState(log, log, log)
		if err == nil && known && log.IsOf(g.ID) {
			logs = append(logs, log)
		} else if err = errors.Join(err, log.Close()); err != nil {
			return logs, err
		}
	}
	return logs, nil
}

// needsAnotherHost reports whether this host and an object-store witness do not
// form a quorum in a group, because a host failed before the group had the
// witness.
func (r *Recovery) needsAnotherHost(g oldLog) bool {
	_, wire := raft.NewInmemTransport(raft.ServerAddress(r.cfg.Address.String()))
	var c raft.Configuration
	err := raftio.Contain(func() (err error) {
		c, err = raft.GetConfiguration(r.raftConfig(r.Self.ID), cluster.NewMachine(nil), g, g, g, wire)
		return err
	})
	return err == nil && !witnessSuffices(c) && !slices.Equal(lease.Voters(c), []raft.ServerID{raft.ServerID(r.Self.ID)})
}

func closeAll(logs []oldLog) (err error) {
	for _, l := range logs {
		err = errors.Join(err, l.Close())
	}
	return err
}

// createCluster makes self the only member of the new cluster and its groups. The
// cluster's log is rewritten last, so that the recovery can be repeated until
// then.
func (r *Recovery) createCluster(self datadir.Identity, authority trust.Authority, groups []oldLog) error {
	for _, g := range groups {
		if err := r.rewriteLog(g.Store, self.ID, func(st *cluster.State) { st.Members = nil }); err != nil {
			return fmt.Errorf("group %s: %w", g.Name, err)
		}
		if err := g.SetIdentity(datadir.Identity{ID: self.ID, Cluster: g.ID}); err != nil {
			return fmt.Errorf("group %s: %w", g.Name, err)
		}
		self.Begun = append(self.Begun, g.GroupInfo)
	}
	if err := r.store.SetIdentity(self); err != nil {
		return err
	}
	return r.rewriteLog(r.store, self.ID, func(st *cluster.State) {
		r.Self.ID = self.ID
		st.Cluster = self.Cluster
		st.Detect = self.Detect
		st.Members = []cluster.Member{r.Self}
		st.Authority = authority
		st.Tokens = nil
		st.Enrolled = nil
		st.Groups = self.Begun
		st.Timing = self.Timing
		st.Claims = slices.DeleteFunc(slices.Clone(st.Claims), func(c cluster.Claim) bool { return !cluster.IsRecord(c) })
	})
}

// rewriteLog makes this host, under a new ID, the only member in a log. change
// applies any further changes to the replicated state.
func (r *Recovery) rewriteLog(log *datadir.Store, self string, change func(*cluster.State)) error {
	term, err := log.GetUint64([]byte(group.KeyTerm))
	if err != nil {
		return fmt.Errorf("read the term: %w", err)
	}
	if err := log.SetUint64([]byte(group.KeyTerm), group.TermAfterRecovery(term, time.Now())); err != nil {
		return fmt.Errorf("write the term: %w", err)
	}
	address := raft.ServerAddress(r.cfg.Address.String())
	only := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(self), Address: address}}}
	_, wire := raft.NewInmemTransport(address)
	reason := cluster.Intent{Term: term, Reason: "recovered without " + r.names(), Cause: cluster.ByRecovery}
	return raft.RecoverCluster(r.raftConfig(self), &recoveryMachine{cluster.NewMachine(nil), reason, r.Others, change}, log, log, log, wire, only)
}

// recoveryMachine is the state machine of an old log. Its snapshot is the new log's
// initial state.
type recoveryMachine struct {
	*cluster.Machine
	reason cluster.Intent
	lost   []cluster.Member
	change func(*cluster.State)
}

// Snapshot returns the new state. The old log may lack the last changes of holder, so each lost host that has the group
// counts as a holder without a release.
func (f *recoveryMachine) Snapshot() (raft.FSMSnapshot, error) {
	st := f.State()
	st.Removed = nil
	st.Witness = cluster.Witness{}
	st.Leaving = ""
	for _, m := range f.lost {
		if in, _ := st.Member(m.ID); !m.Witness && !in.Witness && m.Address != cluster.StoredAddress {
			st = st.Apply(cluster.Command{Unstopped: &cluster.Holder{ID: m.ID, Name: m.Name, Address: m.Address}})
		}
	}
	f.change(&st)
	return st.Apply(cluster.Command{Intent: &f.reason}).Snapshot(), nil
}
