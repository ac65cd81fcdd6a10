package placement

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/config"
)

// This file keeps a VIP in one group at a time (Rule "one group", test/model/grants.pml). Groups have separate leases, so
// two hosts whose files put a VIP into different groups could both serve it.
//
// A host therefore claims its VIPs for each group in the cluster's log, and the leader grants those that no other group
// claims. The gate opens only while all VIPs that it covers are granted.

// grants checks that no other group, on this or another host, may have a VIP that the group's gate covers. Such a VIP
// is never bound. Its gate does not open either, because some hosts have the address configured outside vipd.
type grants struct {
	// granted returns nil if all VIPs of a configuration are granted.
	granted func(*config.Config) error
	// allow passes the result of each check to the permit, which closes the gate at once if it is false.
	allow func(granted bool)
	// imminent tells a grant that is about to arrive from one that is refused.
	imminent imminentGrant

	checking lease.Mutex      // serializes grant checks, so that a stale result cannot overwrite a newer one
	parts    []*config.Config // the configurations whose VIPs the gate may cover; never empty
}

// cover sets the configurations whose VIPs the gate may cover. While the gate
// is being changed, pass both the old and the new one.
func (k *grants) cover(parts ...*config.Config) {
	k.checking.Lock()
	k.parts = parts
	k.checking.Unlock()
	_ = k.check()
}

// check returns nil if all VIPs are granted, and allows or closes the gate
// accordingly. Call it whenever the grants may have changed.
func (k *grants) check() error {
	k.checking.Lock()
	defer k.checking.Unlock()
	var err error
	for _, part := range k.parts {
		err = cmp.Or(err, k.granted(part))
	}
	k.allow(err == nil)
	return err
}

// await is check, after the wait for an imminent grant.
func (k *grants) await() error {
	if k.imminent.excuses(k.check()) && !k.imminent.await() {
		return k.check() // the grant is not overdue
	}
	err := k.check()
	k.imminent.missed.Store(err != nil)
	return err
}

// obstacle returns why await would fail, or nil.
func (k *grants) obstacle() error {
	if k.imminent.excuses(k.check()) {
		return nil
	}
	return k.check() // again: the grant may have arrived in between
}

// imminentGrant handles the wait for the cluster's answer to a claim: after a
// join, after an upgrade from a version without groups, and when the file has a
// new VIP. The wait is not a fault of the host, so the hooks do not get FAULT,
// and Bind waits for the grant. The gate stays closed until then. The zero value
// expects no grant.
type imminentGrant struct {
	pending func(refusal error) bool // the refusal only says that the cluster has not answered yet
	// await blocks until the grant arrives or is overdue. It reports false if the end of the lease has interrupted it.
	await  func() (completed bool)
	missed atomic.Bool // Bind has failed for lack of the grant that is still missing
}

// grantTimeout is how long a grant may take before its absence counts as a fault.
const grantTimeout = 2 * time.Second

// excuses reports whether the result of a check is a refusal that is about to end.
func (i *imminentGrant) excuses(refusal error) bool {
	if refusal == nil {
		i.missed.Store(false)
		return false
	}
	return i.pending != nil && !i.missed.Load() && i.pending(refusal)
}

// ExpectFirstGrant makes the default group wait for its first grant without a fault.
func (g *Placer) ExpectFirstGrant() { g.awaitsFirstGrant = g.Node.Claims.AwaitsFirstGrant }

// expectsGrant is [imminentGrant.pending]. A group that is not established may be another one under a new name,
// unless its VIPs were unused.
func (g *Placer) expectsGrant(refusal error) bool {
	if g.awaitsFirstGrant != nil && g.awaitsFirstGrant() {
		return true
	}
	_, disputed := errors.AsType[cluster.Dispute](refusal)
	return !disputed && !errors.Is(refusal, errUnclaimed) && (g.Cluster.Claims.Established(g.Name) || g.claimed.unused.Load())
}

// awaitGrant blocks until the VIPs are granted, for at most grantTimeout. The end of the lease interrupts the wait,
// because the agent must then stop the service.
func (g *Placer) awaitGrant() (completed bool) {
	ctx, cancel := context.WithTimeout(context.Background(), grantTimeout)
	defer cancel()
	held := g.Node.Lease().Held // not in a grace period
	go func() {
		defer cancel()
		_ = g.Cluster.Claims.AwaitGrant(ctx, g.Name, config.VIPAddresses(g.Active())) // Bind reports the outcome
	}()
	for {
		changed := g.Node.NextChange()
		l := g.Node.Lease()
		var expiry <-chan time.Time // which is not signalled as a change
		if l.Held {
			expiry = time.After(l.Left + time.Millisecond)
		} else if held {
			return false
		}
		select {
		case <-changed:
		case <-expiry:
		case <-ctx.Done():
			return true
		}
	}
}

// vipClaim is one group's claim on its VIPs in the cluster's log.
type vipClaim struct {
	node  *election.Node // the host's
	group string
	// own has the claimed VIPs, sorted. It changes before the log does.
	own    atomic.Pointer[[]string]
	unused atomic.Bool // a reload has given the group its first VIPs, and no other group had them
}

// Claim sets the VIPs that this host may have for the group. If the gate still covers a VIP that is given up, the gate
// closes before the cluster learns of the change. The cluster may grant that VIP to another group at once.
func (g *Placer) Claim(addresses []string) {
	own := slices.Compact(slices.Sorted(slices.Values(addresses)))
	if before := g.claimed.own.Swap(&own); before != nil && len(*before) == 0 {
		g.claimed.unused.Store(len(own) > 0 && len(g.Cluster.Claims.Preview(map[string][]string{g.Name: own})) == 0)
	}
	_ = g.grants.check()
	g.Cluster.Claims.Claim(g.Name, own)
}

var errUnclaimed = errors.New("the VIPs are moving here from another group")

// granted returns nil if this host may bind the addresses. A grant for an
// address that the group no longer claims is about to end, and does not count.
func (c *vipClaim) granted(addresses []string) error {
	own := *c.own.Load()
	for _, a := range addresses {
		if _, claimed := slices.BinarySearch(own, a); !claimed {
			return errUnclaimed
		}
	}
	err := c.node.Claims.Granted(c.group, addresses)
	if _, disputed := errors.AsType[cluster.Dispute](err); err == nil || disputed {
		return err
	}
	return unansweredError{err}
}

// unansweredError says that the cluster has not answered a claim yet. The host is ineligible meanwhile, but not at
// fault.
type unansweredError struct{ error }

func (e unansweredError) Unwrap() error { return e.error }

// AwaitsCluster marks the error for the agent.
func (unansweredError) AwaitsCluster() {}

// watchGrants keeps the gate in line with the grants, and makes the agent retry
// as soon as the VIPs are granted.
func (g *Placer) watchGrants(ctx context.Context) error {
	refused := false
	for {
		changed := g.Cluster.NextChange()
		err := g.grants.check()
		if refused && err == nil {
			g.reportBindable()
		}
		refused = err != nil
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

// Claimed returns the VIPs of the last call of Claim, sorted.
func (g *Placer) Claimed() []string { return *g.claimed.own.Load() }

// Block keeps a group that lacks a grant from serving until Unblock is called. The result says whether this call has
// blocked the group.
func (g *Placer) Block() bool {
	err := g.grants.check()
	return err != nil && g.blocked.CompareAndSwap(nil, &err)
}

// Unblock ends the effect of Block.
func (g *Placer) Unblock() {
	if g.blocked.Swap(nil) != nil && g.grants.check() == nil {
		g.reportBindable()
	}
}
