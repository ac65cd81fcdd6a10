package member

import (
	"context"
	"fmt"
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/hint"
)

// This file begins and ends a pair, on the cluster's leader. A pair is two hosts and a casting vote: a third voter
// without a process, which agrees with the one host that keeps it. The cluster records it like a witness in an object
// store, with the mode in place of the URL.
//
// The keeper and the casting vote are a majority only among three voters, and a host that missed the end of the pair
// would still use the vote. So a pair begins and ends with the two hosts as the only voters, and both know of it
// (Rule "members" in docs/design.md).

// newCastingVote returns the record of a casting vote, if the members can be a pair. at is the URL that names the mode.
// Beside a single host, the casting vote stays a non-voter until the second host joins.
func (r *Roster) newCastingVote(at string) (cluster.Witness, error) {
	mode, err := pair.ParseURL(at)
	switch hosts := r.group.Hosts(); {
	case err != nil:
	case len(hosts) > 2 || slices.ContainsFunc(hosts, r.group.IsWitness):
		err = hint.New("a pair is two hosts that can hold, and no other member", "with a third vote, the cluster fails over without a mode")
	}
	return cluster.Witness{ID: mode.VoterID(datadir.NewID()), URL: at}, err
}

// IsDefaultPairDue reports whether the cluster is two hosts of which one waits for its vote, and nobody has chosen a
// third vote. Any host may ask.
func (r *Roster) IsDefaultPairDue() bool {
	if !r.group.Machine.State().Witness.Default || len(r.group.View.Voters()) != 1 {
		return false
	}
	members := group.IDs(r.group.View.Configuration().Servers)
	return r.group.KnowsAll(members) && r.group.IsPair(members)
}

// AddDefaultPair makes the hosts a pair in [pair.Default] if that is still due after the changes that are under way.
// It so never replaces what an operator has chosen meanwhile.
func (r *Roster) AddDefaultPair(ctx context.Context) error {
	return r.Change(ctx, func() error {
		if !r.IsDefaultPairDue() {
			return nil
		}
		made, err := r.newCastingVote(pair.Default.URL())
		if err != nil {
			return err
		}
		made.Default = true
		return r.witnessAdmin().install(ctx, made)
	})
}

// endOutgrownPair removes a casting vote that keeps a third member from voting.
func (r *Roster) endOutgrownPair(ctx context.Context) error {
	if !r.group.HasOutgrownPair() {
		return nil
	}
	if err := r.witnessAdmin().supersede(ctx); err != nil {
		return fmt.Errorf("the new member gets no vote before the pair has ended: %w", err)
	}
	return nil
}

// awaitCastingVotes waits until this host can use the votes of the groups that it leads. Until the two hosts have
// exchanged their ledgers, neither host may use a vote, and the loss of one host would stop the other.
func (r *Roster) awaitCastingVotes(ctx context.Context) error {
	err := r.membership.await(ctx, r.pair.CanUseOwnVotes)
	if err != nil {
		return hint.New("the pair was formed, but its hosts have not agreed on their votes yet",
			"vipd keeps trying; stop no host until `vipd status` says that all is well")
	}
	return nil
}
