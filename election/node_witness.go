package election

import (
	"context"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/member"
	"github.com/vipd/vipd/election/pair"
)

// Witness is the tiebreaker for two hosts: an object in an object store that
// all members can reach. Its methods may be called on any host.
type Witness struct {
	group      *group.Group
	vote       *member.StoreVote
	membership *member.Membership
}

// Add asks the leader to create a witness object in the store at a URL and make
// it a voter. The leader first has each member read the object. Add blocks
// until the witness and the second host are voters in all groups, which takes a
// few T and a few round trips to the store.
func (w *Witness) Add(ctx context.Context, at string) error { return w.membership.AddWitness(ctx, at) }

// Remove asks the leader to remove the witness and empty its object. It blocks
// for a few round trips to the store.
func (w *Witness) Remove(ctx context.Context) error { return w.membership.RemoveWitness(ctx) }

// IsDue reports whether the witness or the pair that a file names has yet to be added: nobody has chosen one before, or a
// change of leader has interrupted the forming of this very pair. It may wait for a change of members.
func (w *Witness) IsDue(ctx context.Context, at string) bool {
	return w.membership.IsWitnessDue(ctx, at)
}

// IsDefault reports whether the third vote is left to the default, see [cluster.Witness.Default].
func (w *Witness) IsDefault() bool { return w.group.Host.Cluster.Machine.State().Witness.Default }

// HadOne reports whether the cluster has ever had an object-store witness.
func (w *Witness) HadOne() bool { return w.vote.HadOne() }

// Probe reads the object, unless that was just done, so that [Witness.Status] is current. It may block for 2 s.
func (w *Witness) Probe(ctx context.Context) { w.vote.Probe(ctx) }

// Status returns this host's local view of the witness. The ID is empty if
// there is none.
func (w *Witness) Status() cluster.WitnessStatus { return w.vote.Status() }

// WitnessOf returns a member's view of the object-store witness. It blocks
// until the member responds or ctx is done. It runs on every host.
func (n *Node) WitnessOf(ctx context.Context, id string) (s cluster.WitnessStatus, err error) {
	return n.witness.WitnessOf(ctx, id)
}

// TryStore makes all hosts test concurrently whether an object store is
// suitable for a witness. The first failure is returned and cancels the other
// tests.
func (n *Node) TryStore(ctx context.Context, at string) error { return n.witness.TryStore(ctx, at) }

// IsDefaultPairDue reports whether the cluster is two hosts of which one waits for its vote, and nobody has chosen a
// third vote.
func (n *Node) IsDefaultPairDue() bool { return n.host.roster.IsDefaultPairDue() }

// AwaitMembers blocks on the leader until the changes of the members that are under way have ended.
func (n *Node) AwaitMembers(ctx context.Context) error {
	return n.membership.Change(ctx, func() error { return nil })
}

// AddDefaultPair makes such hosts a pair in [pair.Default], and does nothing to any other cluster. It runs on the
// leader, and blocks for a few T.
func (n *Node) AddDefaultPair(ctx context.Context) error { return n.host.roster.AddDefaultPair(ctx) }

// Pair returns this host's part in its pair.
func (n *Node) Pair() pair.Votes { return n.host.pairing }
