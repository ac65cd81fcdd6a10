package placement

import (
	"context"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/daemon/permit"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// This file runs the duplicate address check before a group serves. The VIPs are vacant if no machine outside the
// cluster has them, such as a keepalived that is still running. A probe is an ARP request or a neighbour solicitation
// for the VIPs, and a machine that answers it is an owner.

// vacancy keeps this host from taking VIPs that another machine serves. A lease only excludes the other members. So
// unless this host has recently seen its cluster serve the VIPs, the gate stays closed until a probe has found no
// other owner. An ordinary failover does not wait for that.
type vacancy struct {
	permit   *permit.Permit
	verdicts *wait.Broadcast                 // is sent after each probe
	wanted   wait.Signal                     // a lease waits for the probe
	left     wait.Signal                     // the group leaves some VIPs to another machine, see [taken]
	owner    atomic.Pointer[diag.Diagnostic] // the last probe has found one; else nil
	timeouts atomic.Int32                    // of [vacancy.await] since the last verdict
}

const (
	// vacancyDetects is for how many times detect a group may be without a holder before the next one probes.
	vacancyDetects = 5
	// ownerSilence is how long another owner must have been silent. It may be a cluster in the middle of a failover.
	ownerSilence = 5 * time.Second
	// verdictTimeout limits the agent's wait for a probe, which takes 0.3 s.
	verdictTimeout = 2 * time.Second
	// maxTimeouts is how many such waits a slow probe may take before this host leaves the VIPs to another one.
	maxTimeouts = 5
)

var errNotProbed = hint.New("the check for other machines with the VIPs has not finished", "vipd retries")

// slowProbeError is errNotProbed while the agent should ask again.
type slowProbeError struct{ error }

// Pending tells the agent that nothing has failed.
func (slowProbeError) Pending() {}

// await returns nil if this host may take the VIPs, after a probe if necessary.
func (k *vacancy) await() error {
	timeout := time.After(verdictTimeout)
	for {
		// The channel is taken before the state is read, so that a verdict in between is not missed.
		verdict := k.verdicts.Next()
		if k.permit.Vacant() {
			k.timeouts.Store(0)
			return nil
		}
		if d := k.owner.Load(); d != nil {
			k.timeouts.Store(0)
			return d.Err()
		}
		k.wanted.Send()
		select {
		case <-verdict:
		case <-timeout:
			if k.timeouts.Add(1)%maxTimeouts != 0 {
				return slowProbeError{errNotProbed}
			}
			return errNotProbed
		}
	}
}

// sightings is the state of [Placer.watchVacancy].
type sightings struct {
	since    time.Time // since when the group has no holder; zero if it may have one
	answered time.Time // when another owner last answered
}

// watchVacancy keeps the permit informed, and probes for it.
func (g *Placer) watchVacancy(ctx context.Context) error {
	k := g.vacancy
	var v sightings
	wanted := false
	unconfirmed := 0
	for {
		changed := g.Node.NextChange()
		s := g.Node.Outline()
		limit := vacancyLimit(s)
		if vacant := !s.Lease.Held && (s.Leading || !s.Leader.Able); !vacant {
			v.since = time.Time{}
		} else if v.since.IsZero() {
			v.since = time.Now()
		}
		cleared := g.Permit.Vacant()
		pause := time.Hour
		switch {
		case cleared && v.since.IsZero():
		// The leader is asked halfway, so that the rest of the limit still covers a failover.
		case cleared && time.Since(v.since) < limit/2:
			pause = limit/2 - time.Since(v.since)
		// While a member serves the VIPs, a probe would only find that member. The member's service is the evidence
		// instead.
		case g.Vouched() || g.servedByPeer(ctx, s):
			g.noteOwners(nil)
			g.Permit.SetVacant(true)
			v = sightings{}
			unconfirmed = 0
			continue
		case cleared && time.Since(v.since) < limit:
			pause = limit - time.Since(v.since)
		// The group has been without a holder for longer than a failover takes. Another machine may have got the VIPs
		// meanwhile.
		case cleared:
			g.Permit.SetVacant(false)
		case wanted || k.owner.Load() != nil:
			if g.probeOwners(ctx, &v) {
				continue
			}
			pause = time.Second
		case v.since.IsZero(): // the leader is about to bind the VIPs
			pause = wait.Backoff(unconfirmed, 50*time.Millisecond, 2*time.Second)
			unconfirmed++
		}
		asked := k.wanted
		wanted = false
		// With a known owner the probe repeats each second. Each renewal of the lease would otherwise start another.
		if k.owner.Load() != nil {
			asked = nil
		}
		select {
		case <-asked:
			wanted = true
		case <-changed:
		case <-time.After(pause):
		case <-ctx.Done():
			return nil
		}
	}
}

// vacancyLimit exceeds the time of a failover, also through a witness in an object store.
func vacancyLimit(s cluster.Status) time.Duration {
	if len(s.Hosts()) < len(s.Members) {
		return vacancyDetects*s.Detect + 2*lease.StoredDetect(s.Detect)
	}
	return max(vacancyDetects*s.Detect, time.Second)
}

// servedByPeer reports whether another member holds the VIPs. It asks the leader, whose record may be out of date.
func (g *Placer) servedByPeer(ctx context.Context, s cluster.Status) bool {
	if s.Leader.ID == "" || s.Leader.ID == s.ID {
		return false
	}
	s = g.Node.Ask(ctx)
	return s.Leader.ID != s.ID && s.Holding != nil && s.Holding.Held
}

// probeOwners probes once, and reports whether that has cleared this host. After another owner has fallen
// silent, the next lease probes again.
func (g *Placer) probeOwners(ctx context.Context, v *sightings) (cleared bool) {
	k := g.vacancy
	owners, err := g.findOwners(ctx)
	if err != nil { // a host that cannot ask must not keep the service down
		g.Log.Warn("cannot check for duplicate addresses", zap.Error(err))
	}
	switch {
	case len(owners) > 0:
		v.answered = time.Now()
		g.noteOwners(owners)
		g.leaveTo(owners)
	case k.owner.Load() == nil:
		*v = sightings{}
		cleared = true
	case time.Since(v.answered) > ownerSilence:
		g.noteOwners(nil)
	}
	// The permit is told last, since it wakes those that wait for the verdict, and they read the owner.
	g.Permit.SetVacant(cleared)
	return cleared
}

// findOwners runs the duplicate check. Under vip.announce_rate it asks for as many VIPs as it can before the agent gives up.
func (g *Placer) findOwners(ctx context.Context) (owners []vip.Owner, err error) {
	cfg := g.Active().VIP
	if !cfg.Announce || cfg.NoDuplicateCheck || !g.Pace.IsLimited(cfg.Addresses) {
		return g.Segment.Owners(vip.Questions)
	}
	ctx, cancel := context.WithTimeout(ctx, verdictTimeout*2/3)
	defer cancel()
	for range vip.Questions {
		owners, err = g.Pace.Ask(ctx, cfg.Addresses, true, g.Pace.Charged(g.Segment.OwnersOf))
		if len(owners) > 0 || err != nil || ctx.Err() != nil {
			break
		}
	}
	return owners, err
}

// noteOwners tells the agent and the log when the other owners change.
func (g *Placer) noteOwners(owners []vip.Owner) {
	var now *diag.Diagnostic
	if len(owners) > 0 {
		now = new(diag.ServedElsewhere(lanwatch.OwnersText(owners)))
	}
	if was := g.vacancy.owner.Swap(now); was == now || (was != nil && now != nil && *was == *now) {
		return
	}
	g.reportBindable()
}

// VouchedFor returns for how long the check of `vipd init` spares a group's first lease the probe.
func VouchedFor(detect time.Duration) time.Duration { return 10*time.Second + vacancyDetects*detect }
