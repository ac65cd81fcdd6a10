package member

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
)

// This file bootstraps named groups, on the cluster's leader (Rule "one log", test/model/founding.pml).
//
// Each group has its own Raft log, whose first entry lists its initial voters, the founders. If each host took them
// from its own view of the cluster, two hosts could begin different logs, and each log could elect a holder. So the
// leader commits the founders to the cluster's log, together with a random ID for the group, and every founder copies
// them from there.

// groupBootstrapTimeout limits the write that creates the witness's object for a new group.
const groupBootstrapTimeout = 2 * time.Second

// BootstrapGroups bootstraps the configured groups that have no log yet. Their
// initial voters are the cluster's, so a new group has a quorum whenever the
// cluster does.
func (r *Roster) BootstrapGroups(ctx context.Context) error {
	if len(r.group.Machine.State().Unfounded()) == 0 {
		return nil
	}
	return r.Change(ctx, func() error {
		// An earlier leader may have committed the group already.
		if err := r.replicator.Barrier(ctx); err != nil {
			return err
		}
		if !r.group.KnowsAll(group.IDs(r.group.View.Configuration().Servers)) {
			return nil // a host is joining; its report comes soon
		}
		voters := r.initialVoters()
		for _, name := range r.group.Machine.State().Unfounded() {
			// The witness's object precedes the group's record, see [Roster.newGroup].
			g, err := r.newGroup(ctx, name, voters)
			if err != nil {
				// Bootstrap with the hosts alone and add the witness later. The failed
				// write may have created an object that names other initial voters, so
				// the group gets a new ID.
				voters = slices.DeleteFunc(voters, group.IsStored)
				if r.canElect(voters) {
					g, err = r.newGroup(ctx, name, voters)
				}
			}
			if err == nil {
				err = r.replicator.Commit(ctx, cluster.Command{Group: &g})
			}
			if err != nil {
				return fmt.Errorf("bootstrap group %s: %w", name, err)
			}
			r.group.Log.Info("a VIP group was created", zap.String("group", name))
		}
		return nil
	})
}

// ruleWitnessFounds names the rule that a mutation test disables to leave the witness out of the founders.
const ruleWitnessFounds = "the witness is a founder"

// initialVoters returns the voters of the cluster, except a witness that is about to lose its vote.
func (r *Roster) initialVoters() []raft.Server {
	return slices.DeleteFunc(slices.Clone(r.group.View.Configuration().Servers), func(s raft.Server) bool {
		return s.Suffrage != raft.Voter || s.ID == r.membership.redundantWitness("") || (group.LeftOut(ruleWitnessFounds) && group.IsStored(s))
	})
}

// canElect reports whether a majority of voters is reachable.
func (r *Roster) canElect(voters []raft.Server) bool {
	reachable := slices.DeleteFunc(group.IDs(voters), func(id raft.ServerID) bool { return !r.group.Reachable(id) })
	return len(reachable) > len(voters)/2
}

// newGroup returns the record of a group with a new ID. If the voters include an object-store witness, newGroup creates
// the witness's object. The object must exist before the group is committed: afterwards, a missing object could be one
// that was deleted after it voted.
func (r *Roster) newGroup(ctx context.Context, name string, voters []raft.Server) (cluster.GroupInfo, error) {
	g := cluster.GroupInfo{ID: datadir.NewID(), Name: name}
	for _, s := range voters {
		g.Founders = append(g.Founders, cluster.Founder{ID: string(s.ID), Address: string(s.Address)})
	}
	if !slices.ContainsFunc(voters, group.IsStored) {
		return g, nil
	}
	ctx, cancel := context.WithTimeout(ctx, groupBootstrapTimeout)
	defer cancel()
	if err := r.witness.CreateInitialObject(ctx, g); err != nil {
		return g, fmt.Errorf("create the witness's object: %w", err)
	}
	return g, nil
}
