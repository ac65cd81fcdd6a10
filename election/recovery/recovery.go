package recovery

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/pki"
	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/election/restore"
	"github.com/vipd/vipd/election/witness"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
)

// Recovery turns a stopped member into the only member of a new cluster after a
// permanent quorum loss. No program can verify that the loss is permanent. If
// the other members are merely partitioned, they keep a holder too, and the
// result is split brain.
type Recovery struct {
	Cluster string           // the id of the old cluster
	Self    cluster.Member   // this host, as the other members know it
	Others  []cluster.Member // all other members, sorted by name
	Term    uint64           // term of this host's last log entry
	Index   uint64           // index of that entry

	// Pair is the mode of a pair, or "". Its casting vote is not among the Others.
	Pair string

	// Veto, if set, is the last check of [Recovery.Perform] before it changes anything.
	Veto func() error

	cfg           Config
	group         func(name string) (datadir.Disk, error)
	store         *datadir.Store
	machine       *cluster.Machine
	witnessCounts bool           // this host and the object-store witness form a quorum, in the cluster and in its groups
	timing        cluster.Timing // of the new cluster
}

// How long [Recovery.Perform] waits for each member that is declared lost.
const (
	answerTimeout = time.Second
	storeTimeout  = 10 * time.Second // for an object-store witness
)

// Config describes the host that recovers a cluster.
type Config struct {
	Address netip.AddrPort                           // this host's node IP and peer port
	Detect  time.Duration                            // from the configuration file
	Disk    datadir.Disk                             // of the default group
	Machine string                                   // see [datadir.MachineID]; may be empty
	Dial    peerport.Dialer                          // tests whether the other members are lost
	Store   func(url string) (store.Register, error) // opens the object of a witness; may be nil
	Log     *zap.Logger
}

// Open reads a member's disk. group opens a named group's disk. It fails on a host that belongs to no cluster.
// It closes the disk on error; otherwise [Recovery.Close] does.
func Open(cfg Config, group func(name string) (datadir.Disk, error)) (*Recovery, error) {
	r := &Recovery{cfg: cfg, group: group, store: &datadir.Store{Disk: cfg.Disk}, machine: cluster.NewMachine(nil)}
	err := raftio.Contain(r.read)
	if err != nil && hint.Of(err) == "" {
		err = hint.New(fmt.Sprintf("data directory: read the log and the snapshots: %v", err),
			datadir.WayOut(err, "recover on another host that is left; if there is none, empty the data directory, start vipd and run `vipd init`"))
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// Close closes the disk.
func (r *Recovery) Close() error { return r.store.Close() }

func (r *Recovery) read() error {
	id, err := r.store.Identify(r.cfg.Machine)
	switch {
	case err != nil:
		return err
	case id.Cluster == "":
		return cluster.ErrNotMember
	case id.Timing.Number > 0:
		r.cfg.Detect = id.Timing.Longer()
		r.timing = cluster.Timing{Number: id.Timing.Number + 1, Detect: r.cfg.Detect}
	default:
		r.cfg.Detect = id.Detect
	}
	r.Cluster = id.Cluster
	_, wire := raft.NewInmemTransport(raft.ServerAddress(r.cfg.Address.String()))
	members, err := raft.GetConfiguration(r.raftConfig(id.ID), r.machine, r.store, r.store, r.store, wire)
	if err != nil {
		return err
	}
	if err := r.replay(); err != nil {
		return err
	}
	r.splitMembers(members.Servers, id.ID)
	r.witnessCounts = witnessSuffices(members) && !restore.LoadMarks(r.store).Restore.Pending() // a restored host does not vote
	if r.Self.ID == "" {
		return hint.New("this host is no voting member of its cluster, so it may lack what the others agreed on",
			"recover on a host that is one; if none is left, stop vipd here, empty the data directory, start vipd, and create a new cluster")
	}
	return nil
}

// witnessSuffices reports whether one host and an object-store witness form a
// quorum.
func witnessSuffices(c raft.Configuration) bool {
	voters := lease.Voters(c)
	return slices.ContainsFunc(voters, lease.IsStored) && len(voters) < 4
}

func (r *Recovery) raftConfig(self string) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(self)
	c.Logger = raftio.NewLogger(r.cfg.Log)
	return c
}

// replay applies the log on top of the newest snapshot, which the state machine
// must already have.
func (r *Recovery) replay() error {
	snapshots, err := r.store.List()
	if err != nil {
		return err
	}
	if len(snapshots) > 0 {
		r.Term = snapshots[0].Term
		r.Index = snapshots[0].Index
	}
	last, err := r.store.LastIndex()
	if err != nil {
		return err
	}
	for i := r.Index + 1; i <= last; i++ {
		var entry raft.Log
		if err := r.store.GetLog(i, &entry); err != nil {
			return fmt.Errorf("entry %d: %w", i, err)
		}
		if entry.Type == raft.LogCommand {
			r.machine.Apply(&entry) // skips commands from a newer version, as all members do
		}
		r.Term = entry.Term
		r.Index = entry.Index
	}
	return nil
}

// splitMembers separates this host from the other members. Its ID may already be new,
// after an interrupted recovery.
func (r *Recovery) splitMembers(servers []raft.Server, self string) {
	for _, s := range servers {
		m, known := r.machine.State().Member(string(s.ID))
		if !known {
			m = cluster.Member{ID: string(s.ID), Name: string(s.Address), Address: string(s.Address)}
		}
		own := m.ID == self || m.Address == r.cfg.Address.String()
		switch {
		case pair.IsVoter(s.ID):
			r.Pair = string(pair.ModeOf(s.ID))
		case !own:
			r.Others = append(r.Others, m)
		case s.Suffrage == raft.Voter:
			r.Self = m
		}
	}
	slices.SortFunc(r.Others, func(a, b cluster.Member) int { return cluster.CompareNames(a.Name, b.Name) })
}

// Perform makes this host, under a new ID, the only member of a new cluster,
// and returns that cluster's ID. The replicated state of the old cluster and
// its groups is kept, except for the members, the CA and the tokens. lost must
// list every other member by name or ID, and Perform fails if any of them
// responds. If it is interrupted, this host belongs to no cluster until it is
// run again.
func (r *Recovery) Perform(ctx context.Context, lost []string) (founded string, err error) {
	if err := r.checkLostList(lost); err != nil {
		return "", err
	}
	groups, err := r.openGroups()
	defer func() { err = errors.Join(err, closeAll(groups)) }()
	if err != nil {
		return "", err
	}
	// A witness that answers forbids the recovery only if no group needs another host besides.
	r.witnessCounts = r.witnessCounts && !slices.ContainsFunc(groups, r.needsAnotherHost)
	if err := r.checkUnreachable(ctx); err != nil {
		return "", err
	}
	if r.Veto != nil {
		if err := r.Veto(); err != nil {
			return "", err
		}
	}
	self := datadir.Identity{ID: datadir.NewID(), Machine: r.cfg.Machine, Cluster: datadir.NewID(), Detect: r.cfg.Detect, Timing: r.timing}
	authority, credentials, err := pki.NewAuthority(self.Cluster, self.ID)
	if err != nil {
		return "", err
	}
	self.Credentials = credentials
	// Nothing has changed so far. The new identity goes first: after an interruption, this host then belongs to no
	// cluster, and cannot vote in the old one with a rewritten log.
	if err := r.store.SetIdentity(self); err != nil {
		return "", fmt.Errorf("record the new cluster: %w", err)
	}
	// The marks are of the old members, and a restore that is pending would keep the only voter from voting. So they go
	// before the logs make this host that voter.
	if err := restore.SaveMarks(r.store, restore.StoredMarks{}); err != nil {
		return "", fmt.Errorf("record the new cluster: %w", err)
	}
	if err := r.createCluster(self, authority, groups); err != nil {
		return "", hint.New(fmt.Sprintf("write the new cluster: %v", err), "this host is a member of none now; repeat the command")
	}
	return self.Cluster, nil
}

// checkLostList returns an error unless lost names exactly the other members.
func (r *Recovery) checkLostList(lost []string) error {
	if len(r.Others) == 0 {
		return hint.New("this host is the only member: there is nothing to recover", "start vipd")
	}
	is := func(who string) func(cluster.Member) bool {
		return func(m cluster.Member) bool { return m.Name == who || m.ID == who }
	}
	for _, who := range lost {
		if !slices.ContainsFunc(r.Others, is(who)) {
			return hint.New(fmt.Sprintf("there is no other member %q", who), "the others are "+r.names())
		}
	}
	for _, m := range r.Others {
		if !slices.ContainsFunc(lost, func(who string) bool { return is(who)(m) }) {
			return hint.New(m.Name+" is a member too",
				"if it can run again, start vipd on all members that can: if they are a majority, no recovery is needed; "+
					"if not, or if it is permanently lost, name it as well")
		}
	}
	return nil
}

// checkUnreachable returns an error if any other member responds.
func (r *Recovery) checkUnreachable(ctx context.Context) error {
	for _, m := range r.Others {
		if m.Address == cluster.StoredAddress {
			if err := r.checkWitnessLost(ctx); err != nil {
				return err
			}
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, answerTimeout)
		conn, err := r.cfg.Dial(ctx, m.Address)
		cancel()
		if err == nil {
			_ = conn.Close()
			return hint.New(fmt.Sprintf("%s answers at %s, so it is not lost", m.Name, m.Address),
				"if a majority of the members runs or can run again, start vipd here, and no recovery is needed; "+
					"if not, stop vipd there, empty its data directory, and let it join after the recovery")
		}
	}
	return ctx.Err()
}

// checkWitnessLost returns an error if this host can read the witness's object
// and forms a quorum with it.
func (r *Recovery) checkWitnessLost(ctx context.Context) error {
	w := r.machine.State().Witness
	if r.cfg.Store == nil || w.ID == "" || !r.witnessCounts {
		return nil
	}
	object, err := r.cfg.Store(w.URL)
	if err != nil {
		return nil // a witness whose store cannot be opened counts as lost
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if witness.Check(ctx, object, raft.ServerID(w.ID), w.Key) != nil {
		return nil // so does one whose object cannot be read
	}
	return hint.New("the witness in the store answers, so it is not lost", "start vipd here: this host and the witness are a majority")
}

func (r *Recovery) names() string {
	names := make([]string, len(r.Others))
	for i, m := range r.Others {
		names[i] = m.Name
	}
	return strings.Join(names, ", ")
}
