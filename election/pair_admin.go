package election

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/pair"
)

// The methods in this file run on the cluster's leader. A pair begins and ends with the two hosts as the only voters, so
// both know of it (Rule "members").

// hosts returns the members that are machines.
func (m *raftGroup) hosts() []raft.ServerID {
	return slices.DeleteFunc(ids(m.view.Configuration().Servers), lease.IsStored)
}

// newCastingVote returns the record of a casting vote, if the members can be a pair. Beside a single host it gets its
// vote with the second.
func (r *roster) newCastingVote(at string) (cluster.Witness, error) {
	mode, err := pair.ParseURL(at)
	switch hosts := r.hosts(); {
	case err != nil:
	case len(hosts) > 2 || slices.ContainsFunc(hosts, r.isWitness):
		err = hint.New("a pair is two hosts that can hold, and no other member", "with a third vote, the cluster fails over without a mode")
	}
	return cluster.Witness{ID: mode.VoterID(datadir.NewID()), URL: at}, err
}

// hasOutgrownPair reports whether the cluster has a casting vote, and a member that needs none.
func (m *raftGroup) hasOutgrownPair() bool {
	hosts := m.hosts()
	return slices.ContainsFunc(ids(m.view.Configuration().Servers), pair.IsVoter) && (len(hosts) > 2 || slices.ContainsFunc(hosts, m.isWitness))
}

// endOutgrownPair removes a casting vote that keeps a third member from voting.
func (r *roster) endOutgrownPair(ctx context.Context) error {
	if !r.hasOutgrownPair() {
		return nil
	}
	if err := (witnessAdmin{r.witness, r}).drop(ctx); err != nil {
		return fmt.Errorf("the new member gets no vote before the pair has ended: %w", err)
	}
	return nil
}

// checkHasVotesOf fails if a member is the silent host of a pair, and a group cannot remove it without its vote.
func (r *roster) checkHasVotesOf(id raft.ServerID) error {
	p := r.casting.pairing
	s := p.Status()
	if s.Peer.ID != string(id) || s.Silent < r.detect() {
		return nil
	}
	if slices.ContainsFunc(r.local.logs(), (*raftGroup).Restored) {
		return errBehind
	}
	lacks := p.lackedDormant(p.state.Load())
	for _, g := range r.local.logs() {
		if _, kept := g.casting.kept(); !kept && g.casting.lacks() { // a lapsed vote starts no lease, but commits
			lacks = append(lacks, g.group.Name)
		}
	}
	if len(lacks) == 0 {
		return nil
	}
	peer, group := s.Peer.Name, cmp.Or(lacks[0], "default")
	return hint.New(fmt.Sprintf("%s is silent, and has the casting vote of group %s", peer, group),
		fmt.Sprintf("make sure that %s is off, run `vipd confirm-stopped %[1]s` on %s, and try again", peer, r.name))
}

// awaitCastingVotes waits until this host can use the votes of the groups that it leads.
func (r *roster) awaitCastingVotes(ctx context.Context) error {
	err := r.await(ctx, func() bool {
		return !slices.ContainsFunc(r.local.logs(), func(g *raftGroup) bool { _, kept := g.casting.kept(); return g.leading() && !kept })
	})
	if err != nil {
		return hint.New("the pair was formed, but its hosts have not agreed on their votes yet",
			"vipd keeps trying; stop no host until `vipd status` says that all is well")
	}
	return nil
}
