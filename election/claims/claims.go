package claims

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// This file keeps each VIP in a single group (Rule "one group", test/model/grants.pml). Each group has its own holder, so a
// VIP in two groups could be on two hosts, and the hosts' configurations do differ while an operator moves a VIP
// between groups.
//
//   - A claim lists the VIPs that a host may bind, by group. The host commits it to the cluster's log before it binds
//     them, and withdraws a VIP only after it has unbound it.
//   - A grant allows the host to bind a claimed VIP. The leader grants those that no member claims for another group.
//     Of two conflicting claims, the later one always finds the earlier one in the log.
//   - A dispute is a VIP that is claimed for two groups. The host that had the grant first keeps it.
//
// A grant lasts as long as its claim. It is stored in the host's identity, so it survives a restart and needs no quorum
// then.

// The peer calls of this package. Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	// The response has the disputed addresses by [cluster.Dispute.Places].
	ClaimCall = rpc.Endpoint[cluster.Claim, map[string][]string]{
		Path: "/claim", Leader: true, Timeout: rpc.RetryTimeout, Detour: true,
	}
)

// Claims has this host's claim and grants, for all groups. It belongs to the default group's node. The methods run on
// every host, except [Claims.record], which runs on the leader.
type Claims struct {
	group      *group.Group
	identity   *group.Identity // stores the last claim and its grants
	replicator *group.Replicator
	peers      *rpc.Peers
	unclaimed  bool // this host had never made a claim when it started

	// mu guards the fields below. Every group reads them after each change of the cluster, and before it binds.
	mu sync.RWMutex
	// own has the sorted VIPs that the daemon wants to claim now, by group name. It is replaced, never modified.
	own map[string][]string
	// asked is own as of the last claim that was chosen for sending; nil before the first. A grant counts only for a
	// VIP that is also in asked, because that claim may reach the log before the disk has lost the grant.
	asked map[string][]string
	// disputes has the conflicts that affect own; nil until the cluster has responded.
	disputes []cluster.Dispute

	// established names the groups that have had all their VIPs granted on this host. It is replaced, never modified.
	established []string
}

// New returns the claims of this host, as its identity has them. g is the default group.
func New(g *group.Group, replicator *group.Replicator, peers *rpc.Peers) *Claims {
	id := g.Host.Identity.Get()
	return &Claims{
		group:       g,
		identity:    g.Host.Identity,
		replicator:  replicator,
		peers:       peers,
		unclaimed:   id.Claim.Number == 0,
		established: id.Established,
	}
}

// Route registers the peer call that the leader answers.
func (c *Claims) Route(r *rpc.Router) { ClaimCall.Handle(r, c.record) }

// Claim declares the VIPs, without prefix lengths, that this host may bind for
// a group; "" is the default group. Call it before binding new VIPs and after
// unbinding old ones.
func (c *Claims) Claim(group string, addresses []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	own := make(map[string][]string)
	maps.Copy(own, c.own)
	own[group] = slices.Sorted(slices.Values(addresses))
	if len(addresses) == 0 {
		delete(own, group)
		c.pruneEstablished(func(name string) bool { return name == group })
	}
	if !maps.EqualFunc(c.own, own, slices.Equal) {
		c.own = own
		c.disputes = nil
		c.group.Changed.Send()
	}
}

// Addresses returns the VIPs that this host claims, by the name of the group. The caller must not modify them.
func (c *Claims) Addresses() map[string][]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.own
}

// loadStored returns the claim and grants stored on this host's disk. A host
// persists each claim before sending it. If the cluster has a claim that the
// disk lacks, the disk was restored from a backup and its grants are void,
// since that claim may have given them up. outdated is then that claim's
// number, and 0 otherwise.
func (c *Claims) loadStored() (last cluster.Claim, granted map[string][]string, outdated uint64) {
	known, recorded := c.group.Machine.State().ClaimOf(string(c.group.Self)) // read first: the next claim may be written to disk meanwhile
	id := c.identity.Get()
	if recorded && known.Number >= id.Claim.Number && !known.Equal(id.Claim) {
		return id.Claim, nil, known.Number
	}
	return id.Claim, id.Granted, 0
}

// Next returns the claim to send. Its number is higher than any earlier one's, unless nothing has changed. From now on,
// an address that it omits is not granted, even if this host claims it again before the claim is sent.
func (c *Claims) Next() cluster.Claim {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asked = c.own
	last, _, outdated := c.loadStored()
	if outdated != 0 {
		return cluster.Claim{ID: string(c.group.Self), Number: outdated + 1, Addresses: c.own}
	}
	if last.Number > 0 && maps.EqualFunc(last.Addresses, c.own, slices.Equal) {
		return last
	}
	return cluster.Claim{ID: string(c.group.Self), Number: last.Number + 1, Addresses: c.own}
}

// Granted returns nil if this host may bind the addresses for a group.
// Otherwise it returns a [cluster.Dispute], or an error saying that the cluster
// has not responded yet.
func (c *Claims) Granted(group string, addresses []string) error {
	c.mu.RLock()
	defer c.mu.RUnlock()
	_, granted, _ := c.loadStored()
	lacking := slices.DeleteFunc(slices.Clone(addresses), func(a string) bool {
		return containsSorted(granted[group], a) && (c.asked == nil || containsSorted(c.asked[group], a))
	})
	if len(lacking) == 0 {
		return nil
	}
	if group == "" && !c.group.IsMember() { // there are no groups
		return nil
	}
	for _, d := range c.disputes {
		if slices.ContainsFunc(lacking, func(a string) bool { return containsSorted(d.Addresses, a) }) {
			return d
		}
	}
	return hint.New("the cluster has not yet confirmed that no other group has the VIPs", "it does so as soon as it has a leader")
}

// AwaitGrant blocks until the addresses that this host claims for a group are
// granted or disputed. It fails after a few seconds if the leader does not
// respond.
func (c *Claims) AwaitGrant(ctx context.Context, group string, addresses []string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var err error
	c.group.Changed.Until(ctx, func() bool {
		err = c.Granted(group, addresses)
		_, disputed := errors.AsType[cluster.Dispute](err)
		return err == nil || disputed
	})
	return err
}

// AwaitsFirstGrant reports whether this host had never made a claim when it
// started, and the cluster has not answered its first one yet. That is the case
// after a join, and on the first start on data without
// groups. It does not replace [Claims.Granted].
func (c *Claims) AwaitsFirstGrant() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.unclaimed && len(c.identity.Get().Granted) == 0 && len(c.disputes) == 0
}

// Disputes returns the addresses that are claimed in more than one group.
func (c *Claims) Disputes() []cluster.Dispute { return c.group.Machine.State().Disputes() }

// Preview is a dry run of a claim: it returns the conflicts that would exist if
// this host claimed these addresses, by group.
func (c *Claims) Preview(addresses map[string][]string) []cluster.Dispute {
	claim := cluster.Claim{ID: string(c.group.Self), Number: math.MaxUint64, Addresses: addresses}
	return c.group.Machine.State().Apply(cluster.Command{Claim: &claim}).Disputes()
}

// containsSorted reports whether a sorted list contains address.
func containsSorted(sorted []string, address string) bool {
	_, found := slices.BinarySearch(sorted, address)
	return found
}

// SyncLoop sends this host's claim to the cluster whenever it changes, until ctx is done. The loop first waits T,
// because addresses from before the restart may still be behind an open gate. It may block on a hung disk.
func (c *Claims) SyncLoop(ctx context.Context) {
	if !wait.Sleep(ctx, c.group.Protocol.Bound()) {
		return
	}
	for ctx.Err() == nil {
		changed := c.group.Changed.Next()
		if c.group.IsMember() {
			if err := errors.Join(c.saveEstablished(), c.submit(ctx, c.Next())); err != nil {
				c.group.Log.Debug("the cluster does not know yet which addresses this host has", zap.Error(err))
			}
		}
		select {
		case <-changed:
		case <-time.After(wait.Coalesced(time.Second)):
		case <-ctx.Done():
		}
	}
}

// submit drops the grants that are no longer claimed, and then submits the claim to the leader. A submission costs a
// log entry, so it is skipped if the cluster already has the claim and nothing more can be granted.
func (c *Claims) submit(ctx context.Context, own cluster.Claim) error {
	last, before, _ := c.loadStored()
	known, _ := c.group.Machine.State().ClaimOf(own.ID)
	if known.Equal(own) && last.Equal(own) && maps.EqualFunc(before, own.Addresses, slices.Equal) {
		return nil
	}
	kept := filterClaim(own, func(group, address string) bool { return containsSorted(before[group], address) })
	// The disk comes first. If the log lost a VIP and this host then crashed, it would start with a grant that another
	// group may have got meanwhile.
	if err := c.persist(own, kept); err != nil {
		return err
	}
	granted := func(disputes []cluster.Dispute) map[string][]string {
		return filterClaim(own, func(group, address string) bool {
			return containsSorted(kept[group], address) || !slices.ContainsFunc(disputes, func(d cluster.Dispute) bool { return containsSorted(d.Addresses, address) })
		})
	}
	disputes := c.Disputes()
	// This host's copy of the state may be stale, so a new grant needs the leader's answer.
	if !known.Equal(own) || !maps.EqualFunc(granted(disputes), kept, slices.Equal) {
		found, err := ClaimCall.CallLeader(ctx, c.peers, own)
		if err != nil {
			return err
		}
		disputes = nil
		for _, places := range slices.Sorted(maps.Keys(found)) {
			disputes = append(disputes, cluster.Dispute{Addresses: found[places], Places: places})
		}
	}
	// The second write adds the new grants, which are known only now.
	defer c.setDisputes(own, disputes)
	return c.persist(own, granted(disputes))
}

// setDisputes stores the conflicts that affect a claim, and logs them if they have
// changed.
func (c *Claims) setDisputes(own cluster.Claim, all []cluster.Dispute) {
	about := slices.DeleteFunc(all, func(d cluster.Dispute) bool {
		return len(filterClaim(own, func(_, address string) bool { return containsSorted(d.Addresses, address) })) == 0
	})
	same := func(a, b cluster.Dispute) bool { return a.Places == b.Places && slices.Equal(a.Addresses, b.Addresses) }
	c.mu.Lock()
	isNew := maps.EqualFunc(c.own, own.Addresses, slices.Equal) && !slices.EqualFunc(c.disputes, about, same)
	if isNew { // otherwise unchanged, or a newer claim is about to be answered
		c.disputes = about
	}
	c.mu.Unlock()
	if !isNew {
		return
	}
	c.group.Changed.Send()
	for _, d := range about {
		c.group.Log.Warn("an address is in two groups", zap.String("where", d.Error()), zap.String("hint", d.Hint()))
	}
}

// filterClaim returns the addresses of a claim for which wanted is true, by group.
func filterClaim(c cluster.Claim, wanted func(group, address string) bool) map[string][]string {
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

// persist persists this host's claim and grants if they have changed.
func (c *Claims) persist(own cluster.Claim, granted map[string][]string) error {
	if id := c.identity.Get(); id.Claim.Equal(own) && maps.EqualFunc(id.Granted, granted, slices.Equal) {
		return nil
	}
	defer c.group.Changed.Send()
	return c.identity.Change(func(id *datadir.Identity) error {
		id.Claim = own
		id.Granted = maps.Clone(granted)
		return nil
	})
}

// record commits a member's claim and returns the disputed addresses, keyed by
// [cluster.Dispute.Places]. All its other addresses are granted.
func (c *Claims) record(ctx context.Context, claim cluster.Claim) (map[string][]string, error) {
	if claim.ID != rpc.CallerOf(ctx).ID {
		return nil, errors.New("a host claims for itself")
	}
	if _, known := c.group.Machine.State().Member(claim.ID); !known {
		return nil, errors.New("the cluster has just admitted that host") // its claim would not be checked against the others
	}
	var err error
	if known, _ := c.group.Machine.State().ClaimOf(claim.ID); known.Equal(claim) {
		err = c.replicator.Barrier(ctx) // confirm that this host is still the leader
	} else {
		err = c.replicator.Commit(ctx, cluster.Command{Claim: &claim})
	}
	if err != nil {
		return nil, err
	}
	// The state is read after the commit or the barrier, so it has every claim that came before this one.
	st := c.group.Machine.State()
	// The log ignores a claim without a higher number, and then nothing may be granted for it.
	if known, _ := st.ClaimOf(claim.ID); !known.Equal(claim) {
		return nil, errors.New("a later claim of that host was faster")
	}
	disputed := make(map[string][]string)
	for _, d := range st.Disputes() {
		disputed[d.Places] = d.Addresses
	}
	return disputed, nil
}

// Claimed returns a member's claimed addresses by group, as far as this host
// has applied the log. The caller must not modify them.
func (c *Claims) Claimed(id string) map[string][]string {
	claim, _ := c.group.Machine.State().ClaimOf(id)
	return claim.Addresses
}
