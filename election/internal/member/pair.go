package member

import (
	"context"
	"fmt"
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/pair"
)

// The methods in this file run on the cluster's leader. A pair begins and ends with the two hosts as the only voters, so
// both know of it (Rule "members").

// newCastingVote returns the record of a casting vote, if the members can be a pair. Beside a single host it gets its
// vote with the second.
func (r *Roster) newCastingVote(at string) (cluster.Witness, error) {
	mode, err := pair.ParseURL(at)
	switch hosts := r.group.Hosts(); {
	case err != nil:
	case len(hosts) > 2 || slices.ContainsFunc(hosts, r.group.IsWitness):
		err = hint.New("a pair is two hosts that can hold, and no other member", "with a third vote, the cluster fails over without a mode")
	}
	return cluster.Witness{ID: mode.VoterID(datadir.NewID()), URL: at}, err
}

// endOutgrownPair removes a casting vote that keeps a third member from voting.
func (r *Roster) endOutgrownPair(ctx context.Context) error {
	if !r.group.HasOutgrownPair() {
		return nil
	}
	if err := r.witnessAdmin().drop(ctx); err != nil {
		return fmt.Errorf("the new member gets no vote before the pair has ended: %w", err)
	}
	return nil
}

// awaitCastingVotes waits until this host can use the votes of the groups that it leads.
func (r *Roster) awaitCastingVotes(ctx context.Context) error {
	err := r.membership.await(ctx, r.pair.CanUseOwnVotes)
	if err != nil {
		return hint.New("the pair was formed, but its hosts have not agreed on their votes yet",
			"vipd keeps trying; stop no host until `vipd status` says that all is well")
	}
	return nil
}
