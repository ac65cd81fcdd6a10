package member

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/witness"
	"github.com/vipd/vipd/internal/hint"
)

// witnessAdmin adds and removes the voter that is no host: a witness in an object store, or the casting vote of a pair.
// Both are recorded as the cluster's witness. The methods run on the cluster's leader.
type witnessAdmin struct {
	group      *group.Group
	replicator *group.Replicator
	peers      *rpc.Peers
	vote       *StoreVote
	roster     *Roster
}

func (r *Roster) witnessAdmin() witnessAdmin {
	return witnessAdmin{group: r.group, replicator: r.replicator, peers: r.peers, vote: r.witness, roster: r}
}

// addWitness adds the witness or the pair that an operator has chosen.
func (w witnessAdmin) addWitness(ctx context.Context, at string) error {
	return w.roster.Change(ctx, func() error {
		now := w.group.Machine.State().Witness
		present := w.group.InConfiguration(raft.ServerID(now.ID))
		if present && !pair.IsVoter(now.ID) {
			return hint.New("there is a witness already, at "+now.URL, "`vipd witness remove` removes it")
		}
		if present && now.URL == at { // a switchover has interrupted this call, and the pair must not end for its repetition
			return w.keep(ctx, now)
		}
		// The new witness is created and tested first, so that a store which does not work leaves the pair as it was.
		made, err := w.create(ctx, at)
		if err != nil {
			return err
		}
		return w.install(ctx, made)
	})
}

// keep completes the pair that the cluster has, and records it as the operator's choice.
func (w witnessAdmin) keep(ctx context.Context, now cluster.Witness) error {
	if now.Default {
		now.Default = false
		if err := w.replicator.Commit(ctx, cluster.Command{Witness: &now}); err != nil {
			return err
		}
	}
	return w.promoteWitness(ctx, now)
}

// install makes a new witness a member in place of any casting vote, and promotes it once its log has caught up.
func (w witnessAdmin) install(ctx context.Context, made cluster.Witness) error {
	now := w.group.Machine.State().Witness
	if w.group.InConfiguration(raft.ServerID(now.ID)) {
		if err := w.supersede(ctx); err != nil {
			return err
		}
	}
	// Commit both before the configuration change. The configuration must not
	// name a witness that the log lacks, see [StoreVote.Configured], and without its
	// member record a witness would be mistaken for a host.
	for _, c := range []cluster.Command{{Witness: &made}, {Member: w.asMember(made)}} {
		if err := w.replicator.Commit(ctx, c); err != nil {
			return err
		}
	}
	if now.ID != "" { // it never became a member, or its removal was interrupted
		w.empty(ctx, now)
	}
	// Like a host, the witness gets the log before it gets its vote.
	id := raft.ServerID(made.ID)
	add := func() raft.IndexFuture { return w.group.Raft.AddNonvoter(id, witness.Address, 0, group.CommitTimeout) }
	if err := w.roster.membership.step(ctx, add); err != nil {
		return fmt.Errorf("add the witness: %w", err)
	}
	return w.promoteWitness(ctx, made)
}

// promoteWitness makes a witness that is a member a voter in all groups.
func (w witnessAdmin) promoteWitness(ctx context.Context, made cluster.Witness) error {
	id := raft.ServerID(made.ID)
	if err := w.roster.awaitCaughtUp(ctx, id); err != nil {
		return fmt.Errorf("the witness has not received the log yet: %w", err)
	}
	if err := w.roster.membership.promote(ctx); err != nil {
		return err
	}
	// The witness never campaigns by itself, so it is of use only to a host that knows of its vote.
	if err := w.roster.membership.awaitReplicated(ctx); errors.Is(err, errTimeout) {
		return hint.New("the third vote was added, but not all members have stored that yet",
			"`vipd status` shows whose disk fails; stop no host until that member has caught up")
	} else if err != nil {
		return err
	}
	if mode := pair.ModeOf(id); mode != "" {
		w.group.Log.Info("the cluster is a pair", zap.String("mode", string(mode)), zap.Bool("votes", w.group.IsVoter(id)))
	} else {
		w.group.Log.Info("the cluster has a witness in a store", zap.String("url", made.URL), zap.Bool("votes", w.group.IsVoter(id)))
	}
	// The named groups follow the cluster only after its promotion. An operator may stop a host as soon as the command
	// has returned, so the command waits for the groups, and then for the votes of a pair.
	if lagging := w.roster.awaitGroups(ctx, group.CommitTimeout); lagging != "" {
		return hint.New(fmt.Sprintf("the witness was added, but group %s does not have it yet", lagging),
			"vipd keeps trying; stop no host until `vipd status -g "+lagging+"` lists the witness")
	}
	if pair.IsVoter(id) && len(w.group.Hosts()) > 1 {
		return w.roster.awaitCastingVotes(ctx)
	}
	return nil
}

// create creates the object and verifies that all members can read it.
func (w witnessAdmin) create(ctx context.Context, at string) (made cluster.Witness, err error) {
	if pair.IsURL(at) {
		return w.roster.newCastingVote(at)
	}
	u, err := url.Parse(at)
	if err != nil {
		return made, fmt.Errorf("%q is not a valid store URL: %w", at, err)
	}
	made.ID = lease.StoredPrefix + datadir.NewID()
	made.URL = u.JoinPath(made.ID).String() //nolint:gosec // the ID is made above, and has no slash
	made.Key = witness.NewKey()
	r, err := w.vote.Register(made.URL)
	if err != nil {
		return made, err
	}
	if err := witness.Create(ctx, r, raft.ServerID(made.ID), made.Key); err != nil {
		return made, fmt.Errorf("make the object %s: %w", made.URL, err)
	}
	// A host that cannot read the object could not be elected with the witness's vote. That must show now, and not in
	// the first failover.
	for _, s := range w.group.View.Configuration().Servers {
		if s.ID == w.group.Self || pair.IsVoter(s.ID) {
			continue
		}
		if err := ReadWitnessCall.Call(ctx, w.peers, string(s.Address), made); err != nil {
			_, m, _ := w.group.Find(string(s.ID))
			return made, fmt.Errorf("%s can't use the object: %w", m.Name, err)
		}
	}
	return made, nil
}

// asMember returns the witness's member record.
func (w witnessAdmin) asMember(made cluster.Witness) *cluster.Member {
	m := &cluster.Member{
		ID: made.ID, Name: "witness", Address: string(witness.Address), Version: "-", Witness: true,
		Groups: []string{}, Reason: "an object in a store",
	}
	if pair.IsVoter(made.ID) {
		m.Reason = "the casting vote of a pair"
	}
	if _, taken := w.group.Machine.State().Namesake(*m); taken {
		m.Name = made.ID
	}
	return m
}

func (w witnessAdmin) removeWitness(ctx context.Context, _ rpc.None) error {
	return w.roster.Change(ctx, func() error { return w.drop(ctx, cluster.Witness{Removed: true}) })
}

// supersede removes a casting vote to make room for another third vote. The end of a pair that nobody had chosen is no
// choice either, so a witness in the file is still added afterwards.
func (w witnessAdmin) supersede(ctx context.Context) error {
	isDefault := w.group.Machine.State().Witness.Default
	return w.drop(ctx, cluster.Witness{Default: isDefault, Removed: !isDefault})
}

// drop removes the witness from the groups and then from the cluster, and empties the witness's objects. The order is
// that of [Roster.removeServer]. after is the record that remains.
func (w witnessAdmin) drop(ctx context.Context, after cluster.Witness) error {
	now := w.group.Machine.State().Witness
	if now.ID == "" {
		return cluster.Unknown("there is no witness in a store", "`vipd status` lists the members")
	}
	id := raft.ServerID(now.ID)
	// Raft uses a configuration as soon as it is in the log. Without a quorum of the remaining hosts, the removal could
	// not be committed, and would end the lease.
	if rest := w.group.QuorumWithout(id); rest.Reachable < rest.Needed && pair.IsVoter(id) {
		return hint.New("the other host can't be reached, and a pair ends only with both",
			"bring it back first; a lost host is replaced by one that joins with its name")
	} else if rest.Reachable < rest.Needed {
		return hint.New("the other host can't be reached, so the witness is needed", "bring the other host back first")
	}
	if err := w.roster.dropFromGroups(ctx, id); err != nil {
		return err
	}
	if err := w.roster.membership.removeFromConfiguration(ctx, id); err != nil {
		return fmt.Errorf("remove the witness: %w", err)
	}
	if err := errors.Join(w.replicator.Commit(ctx, cluster.Command{Witness: &after}),
		w.replicator.Commit(ctx, cluster.Command{Forget: now.ID})); err != nil {
		return err
	}
	if pair.IsVoter(id) {
		w.group.Log.Info("the two hosts are no pair any more")
		return nil
	}
	w.group.Log.Info("the cluster has no witness in a store any more", zap.String("url", now.URL))
	// The objects are emptied last, since each is a voter until its group has dropped the witness.
	w.empty(ctx, now)
	return nil
}

// empty empties a former witness's objects: the cluster's and each group's.
func (w witnessAdmin) empty(ctx context.Context, gone cluster.Witness) {
	if pair.IsVoter(gone.ID) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, group.CommitTimeout)
	defer cancel()
	objects := []cluster.Witness{gone}
	for _, g := range w.group.Machine.State().Groups {
		objects = append(objects, gone.For(g.ID))
	}
	for _, o := range objects {
		if r, err := w.vote.Register(o.URL); err != nil || witness.Empty(ctx, r) != nil {
			w.group.Log.Warn("an object of the witness could not be emptied: delete it manually", zap.String("url", o.URL))
		}
	}
}

// AddWitness asks the leader to create a witness object in the store at a URL and make the witness a voter. The leader
// first has each member read the object. The call blocks until the witness and the second host are voters in all
// groups, which takes a few T and a few round trips to the store.
func (r *Membership) AddWitness(ctx context.Context, at string) error {
	add := func() error { return apiAddWitness.CallLeader(ctx, r.peers, at) }
	if pair.IsURL(at) { // a change of mode that stops halfway leaves two voters and no pair
		return r.peers.RetryWithoutLeader(ctx, add)
	}
	return add()
}

// RemoveWitness asks the leader to remove the witness and empty its object. The call blocks for a few round trips to
// the store.
func (r *Membership) RemoveWitness(ctx context.Context) error {
	return apiRemoveWitness.CallLeader(ctx, r.peers, rpc.None{})
}

// IsWitnessDue reports whether the witness or the pair that a file names has yet to be added: nobody has chosen one before, or a
// change of leader has interrupted the forming of this very pair. It may wait for a change of members.
func (r *Membership) IsWitnessDue(ctx context.Context, at string) bool {
	n := r.group.Host.Cluster
	isUnfinished := func() bool {
		now := n.Machine.State().Witness
		return pair.IsVoter(now.ID) && now.URL == at && !n.InConfiguration(raft.ServerID(now.ID))
	}
	if !isUnfinished() {
		return n.Machine.State().Witness.Default || !r.witness.HadOne()
	}
	due := false
	_ = r.Change(ctx, func() error { // a pair that ends or changes its mode looks the same for a moment
		due = isUnfinished()
		return nil
	})
	return due
}
