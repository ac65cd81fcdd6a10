package election

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/hint"
)

// claims keeps each floating address in one group (Rule "one group"). Each group has a holder of its own,
// so an address in two groups could be on two hosts. Hosts have different files while an operator moves an
// address from one group to another.
//
// A host claims its addresses in the log of the cluster before it binds them, and takes the claim back after
// it has taken the addresses off. The leader grants the addresses that no member claims for another group.
// Of two such claims the later one meets the earlier one in the log. A grant lasts as long as the claim. It
// is noted in the identity of the host, so a restart needs no new grant. model/grants.pml has the same rules.
//
// The methods run on every host, but record runs on the leader. The node of the cluster has the claims of
// all groups.
type claims struct {
	*raftGroup
	identity   *ownIdentity
	replicator *replicator
	peers      *peers
	unclaimed  bool // this host had never claimed when it started

	mu       sync.Mutex
	own      map[string][]string // by the name of the group
	asked    map[string][]string // own, when the cluster was asked last; nil before the first time
	disputes []cluster.Dispute   // about own; nil while the cluster has not answered

	established []string // see Establish; replaced, never modified
}

// Claim says which floating addresses, without prefix lengths, this host may put on its links for a group; ""
// is the outermost level of the configuration. Call Claim before addresses are added, and after others have
// been taken off.
func (c *claims) Claim(group string, addresses []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	own := make(map[string][]string)
	maps.Copy(own, c.own)
	if own[group] = slices.Sorted(slices.Values(addresses)); len(addresses) == 0 {
		delete(own, group)
		c.pruneEstablished(func(name string) bool { return name == group })
	}
	if !maps.EqualFunc(c.own, own, slices.Equal) {
		c.own, c.disputes = own, nil
		c.changed.send()
	}
}

func (c *claims) get() map[string][]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.own
}

// noted returns the claim and the grants on the disk of this host. A host writes each claim to its disk before it
// tells the cluster. If the cluster has a claim that the disk lacks, the disk was restored, and its grants are void:
// that claim may have given them up. outdated is then the number of that claim, and otherwise 0.
func (c *claims) noted() (last cluster.Claim, granted map[string][]string, outdated uint64) {
	known, recorded := c.machine.State().ClaimOf(string(c.self)) // before the disk, which may get the next claim meanwhile
	id := c.identity.get()
	if recorded && known.Number >= id.Claim.Number && !known.Equal(id.Claim) {
		return id.Claim, nil, known.Number
	}
	return id.Claim, id.Granted, 0
}

// next returns what the cluster is to know. From now on an address that is not in there is not granted,
// even if this host claims the address again before the cluster is asked.
func (c *claims) next() cluster.Claim {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asked = c.own
	last, _, outdated := c.noted()
	if outdated != 0 {
		return cluster.Claim{ID: string(c.self), Number: outdated + 1, Addresses: c.own}
	}
	if last.Number > 0 && maps.EqualFunc(last.Addresses, c.own, slices.Equal) {
		return last
	}
	return cluster.Claim{ID: string(c.self), Number: last.Number + 1, Addresses: c.own}
}

// Granted returns nil if this host may bind the addresses for a group; else why it may not: a
// [cluster.Dispute], or that the cluster has not answered yet.
func (c *claims) Granted(group string, addresses []string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	last, granted, _ := c.noted()
	lacking := slices.DeleteFunc(slices.Clone(addresses), func(a string) bool {
		return has(granted[group], a) && (c.asked == nil || has(c.asked[group], a))
	})
	if len(lacking) == 0 || group == "" && (!c.isMember() || last.Number == 0 && c.hasLegacyPeer()) { // there are no groups
		return nil
	}
	for _, d := range c.disputes {
		if slices.ContainsFunc(lacking, func(a string) bool { return has(d.Addresses, a) }) {
			return d
		}
	}
	return hint.New("the cluster has not said yet that no other group has the addresses", "it does so as soon as it has a leader")
}

// AwaitGrant blocks until addresses that this host claims for a group are granted, or until it is known why
// they are not. Without an answer of the leader it fails after a few seconds.
func (c *claims) AwaitGrant(ctx context.Context, group string, addresses []string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var err error
	c.changed.until(ctx, func() bool {
		err = c.Granted(group, addresses)
		_, disputed := errors.AsType[cluster.Dispute](err)
		return err == nil || disputed
	})
	return err
}

// AwaitsFirstGrant reports whether this host had never claimed addresses when it started, and the cluster
// has not answered its first claim yet. That is so after a join, and at the first start after an upgrade
// from a version without groups. It does not replace [claims.Granted].
func (c *claims) AwaitsFirstGrant() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.unclaimed && len(c.identity.get().Granted) == 0 && len(c.disputes) == 0
}

// Disputes returns the addresses that members have in more than one group.
func (c *claims) Disputes() []cluster.Dispute { return c.machine.State().Disputes() }

// Foresee returns the disputes that there would be if this host claimed these addresses, by group.
func (c *claims) Foresee(addresses map[string][]string) []cluster.Dispute {
	claim := cluster.Claim{ID: string(c.self), Number: math.MaxUint64, Addresses: addresses}
	return c.machine.State().Apply(cluster.Command{Claim: &claim}).Disputes()
}

// hasLegacyPeer reports whether a member runs a version of vipd without groups. Then there are no groups.
func (c *claims) hasLegacyPeer() bool {
	return slices.ContainsFunc(c.machine.State().Members, func(m cluster.Member) bool { return m.Groups == nil })
}

// has reports whether a sorted list has an address.
func has(sorted []string, address string) bool {
	_, found := slices.BinarySearch(sorted, address)
	return found
}

// keepClaimed tells the cluster what this host claims, whenever that has changed, until ctx ends. It begins
// T after the start: until then addresses from before the start may be behind an open gate. The disk may
// hang.
func (c *claims) keepClaimed(ctx context.Context) {
	if !pause(ctx, c.protocol.Bound()) {
		return
	}
	for ctx.Err() == nil {
		changed := c.changed.wait()
		if c.isMember() && !c.hasLegacyPeer() {
			if err := errors.Join(c.saveEstablished(), c.settle(ctx, c.next())); err != nil {
				c.log.Debug("the cluster does not know yet which addresses this host has", zap.Error(err))
			}
		}
		select {
		case <-changed:
		case <-time.After(coalesce.Wait(time.Second)):
		case <-ctx.Done():
		}
	}
}

// settle gives up the grants that a claim no longer has, and then has the cluster record the claim, unless
// the cluster has it and there is nothing more to grant. The answer of the leader costs an entry of the log.
func (c *claims) settle(ctx context.Context, own cluster.Claim) error {
	last, before, outdated := c.noted()
	known, _ := c.machine.State().ClaimOf(own.ID)
	if known.Equal(own) && last.Equal(own) && maps.EqualFunc(before, own.Addresses, slices.Equal) {
		return nil
	}
	kept := pick(own, func(group, address string) bool { return has(before[group], address) })
	if err := c.note(own, kept); err != nil {
		return err
	}
	if outdated != 0 {
		c.log.Warn("the data directory is older than the cluster's record of this host, so it may lack votes",
			zap.String("hint", datadir.BeginAnew))
	}
	granted := func(disputes []cluster.Dispute) map[string][]string {
		return pick(own, func(group, address string) bool {
			return has(kept[group], address) || !slices.ContainsFunc(disputes, func(d cluster.Dispute) bool { return has(d.Addresses, address) })
		})
	}
	disputes := c.Disputes()
	if !known.Equal(own) || !maps.EqualFunc(granted(disputes), kept, slices.Equal) {
		found, err := apiClaim.callLeader(ctx, c.peers, own)
		if err != nil {
			return err
		}
		disputes = nil
		for _, places := range slices.Sorted(maps.Keys(found)) {
			disputes = append(disputes, cluster.Dispute{Addresses: found[places], Places: places})
		}
	}
	defer c.learn(own, disputes)
	return c.note(own, granted(disputes))
}

// learn keeps the disputes about the addresses of a claim, and logs them if they are news.
func (c *claims) learn(own cluster.Claim, all []cluster.Dispute) {
	about := slices.DeleteFunc(all, func(d cluster.Dispute) bool {
		return len(pick(own, func(_, address string) bool { return has(d.Addresses, address) })) == 0
	})
	same := func(a, b cluster.Dispute) bool { return a.Places == b.Places && slices.Equal(a.Addresses, b.Addresses) }
	c.mu.Lock()
	news := maps.EqualFunc(c.own, own.Addresses, slices.Equal) && !slices.EqualFunc(c.disputes, about, same)
	if news { // else the cluster is about to answer the next claim
		c.disputes = about
	}
	c.mu.Unlock()
	if !news {
		return
	}
	c.changed.send()
	for _, d := range about {
		c.log.Warn("an address is in two groups", zap.String("where", d.Error()), zap.String("hint", d.Hint()))
	}
}

// pick returns the addresses of a claim that are wanted, by group.
func pick(c cluster.Claim, wanted func(group, address string) bool) map[string][]string {
	picked := make(map[string][]string)
	for group, addresses := range c.Addresses {
		for _, a := range addresses {
			if wanted(group, a) {
				picked[group] = append(picked[group], a)
			}
		}
	}
	return picked
}

// note writes the claim and the grants of this host to its disk, if they have changed.
func (c *claims) note(own cluster.Claim, granted map[string][]string) error {
	if id := c.identity.get(); id.Claim.Equal(own) && maps.EqualFunc(id.Granted, granted, slices.Equal) {
		return nil
	}
	defer c.changed.send()
	return c.identity.change(func(id *datadir.Identity) error {
		id.Claim, id.Granted = own, maps.Clone(granted)
		return nil
	})
}

// record puts the claim of a member into the log, and returns the disputed addresses by their places, see
// [cluster.Dispute]. All other addresses of the claim are granted.
func (c *claims) record(ctx context.Context, claim cluster.Claim) (map[string][]string, error) {
	if claim.ID != callerOf(ctx).ID {
		return nil, errors.New("a host claims for itself")
	}
	if _, known := c.machine.State().Member(claim.ID); !known {
		return nil, errors.New("the cluster has just admitted that host") // its claim would not meet those of others
	}
	var err error
	if known, _ := c.machine.State().ClaimOf(claim.ID); known.Equal(claim) {
		err = c.replicator.settled(ctx) // else this host may lead no longer
	} else {
		err = c.replicator.commit(ctx, cluster.Command{Claim: &claim})
	}
	if err != nil {
		return nil, err
	}
	st := c.machine.State()
	if known, _ := st.ClaimOf(claim.ID); !known.Equal(claim) {
		return nil, errors.New("a later claim of that host was faster")
	}
	disputed := make(map[string][]string)
	for _, d := range st.Disputes() {
		disputed[d.Places] = d.Addresses
	}
	return disputed, nil
}
