package daemon

import (
	"context"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/daemon/internal/netcheck"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/vip"
)

// vacancyGuard wraps a [Kernel] so that this host does not take VIPs that another machine serves. A lease only
// excludes the other members. So unless this host has recently seen its cluster serve the VIPs, the gate stays closed
// until a probe has found no other owner. An ordinary failover does not wait for that.
type vacancyGuard struct {
	Kernel
	wanted chan struct{}                   // signalled when a lease waits for the probe
	left   chan struct{}                   // signalled when the group leaves some VIPs to another machine, see [taken]
	owner  atomic.Pointer[diag.Diagnostic] // the last probe has found one; else nil

	mu       lease.Mutex
	cleared  bool          // the cluster accounts for the VIPs
	deadline int64         // the requested deadline; passed on only while cleared
	verdict  chan struct{} // closed after the next probe
}

const (
	// vacancyDetects is how long a group may be without a holder before the next one probes.
	vacancyDetects = 5
	// ownerSilence is how long another owner must have been silent. It may be a cluster in the middle of a failover.
	ownerSilence = 5 * time.Second
	// verdictTimeout limits the agent's wait for a probe, which takes 0.3 s.
	verdictTimeout = 2 * time.Second
)

func newVacancyGuard(k Kernel) *vacancyGuard {
	return &vacancyGuard{Kernel: k, wanted: make(chan struct{}, 1), left: make(chan struct{}, 1), verdict: make(chan struct{})}
}

// SetDeadline moves the deadline of the gate, see [lease.Gate].
func (k *vacancyGuard) SetDeadline(boottime int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.deadline = boottime; k.cleared || boottime == 0 {
		k.Kernel.SetDeadline(boottime)
		return
	}
	k.ask()
}

func (k *vacancyGuard) ask() {
	select {
	case k.wanted <- struct{}{}:
	default:
	}
}

// setCleared passes the deadline on, or holds the following ones back.
func (k *vacancyGuard) setCleared(cleared bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if cleared && !k.cleared && k.deadline != 0 {
		k.Kernel.SetDeadline(k.deadline)
	}
	k.cleared = cleared
	close(k.verdict)
	k.verdict = make(chan struct{})
}

func (k *vacancyGuard) state() (cleared bool, verdict <-chan struct{}) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.cleared, k.verdict
}

func (k *vacancyGuard) isCleared() bool {
	cleared, _ := k.state()
	return cleared
}

var errNotProbed = hint.New("the check for other machines with the VIPs has not finished", "vipd retries")

// await returns nil if this host may take the VIPs, after a probe if necessary.
func (k *vacancyGuard) await() error {
	for timeout := time.After(verdictTimeout); ; {
		cleared, verdict := k.state()
		if cleared {
			return nil
		}
		if d := k.owner.Load(); d != nil {
			return d.Err()
		}
		k.ask()
		select {
		case <-verdict:
		case <-timeout:
			return errNotProbed
		}
	}
}

// Bind binds the VIPs unless another machine has them.
func (k *vacancyGuard) Bind(validFor time.Duration) error {
	if err := k.await(); err != nil {
		return err
	}
	return k.Kernel.Bind(validFor)
}

// Bindable returns why Bind would fail, or nil.
func (k *vacancyGuard) Bindable() error {
	if d := k.owner.Load(); d != nil {
		return d.Err()
	}
	return k.Kernel.Bindable()
}

// vacancy is the state of [group.watchVacancy].
type vacancy struct {
	since    time.Time // since when the group has no holder; zero if it may have one
	answered time.Time // when another owner last answered
}

// watchVacancy keeps the guard informed, and probes for it.
func (g *group) watchVacancy(ctx context.Context) error {
	k := g.vacancy
	var v vacancy
	for wanted, unconfirmed := false, 0; ; {
		changed, s := g.node.NextChange(), g.node.Status()
		limit := vacancyLimit(s)
		if vacant := !s.Lease.Held && (s.Leading || !s.Leader.Able); !vacant {
			v.since = time.Time{}
		} else if v.since.IsZero() {
			v.since = time.Now()
		}
		cleared := k.isCleared()
		wait := time.Hour
		switch {
		case cleared && v.since.IsZero():
		case cleared && time.Since(v.since) < limit:
			wait = limit - time.Since(v.since)
		case cleared:
			k.setCleared(false)
		case g.host.vouches(g.name) || g.servedByPeer(ctx, s):
			g.noteOwners(nil)
			k.setCleared(true)
			v, unconfirmed = vacancy{}, 0
			continue
		case wanted || k.owner.Load() != nil:
			if g.probeOwners(&v) {
				continue
			}
			wait = time.Second
		case v.since.IsZero(): // the leader is about to bind the VIPs
			wait = min(50*time.Millisecond<<min(unconfirmed, 10), 2*time.Second)
			unconfirmed++
		}
		asked := k.wanted
		if wanted = false; k.owner.Load() != nil {
			asked = nil
		}
		select {
		case <-asked:
			wanted = true
		case <-changed:
		case <-time.After(wait):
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

// servedByPeer reports whether another member holds the VIPs.
func (g *group) servedByPeer(ctx context.Context, s cluster.Status) bool {
	if s.Leader.ID == "" || s.Leader.ID == s.ID || !s.Leader.Able {
		return false
	}
	s = g.node.Ask(ctx)
	return s.Leader.ID != s.ID && s.Holding != nil && s.Holding.Held
}

// probeOwners probes once, and reports whether that has cleared this host. After another owner has fallen
// silent, the next lease probes again.
func (g *group) probeOwners(v *vacancy) (cleared bool) {
	k := g.vacancy
	owners, err := k.Owners(vip.Questions)
	if err != nil { // a host that cannot ask must not keep the service down
		g.cfg.Log.Warn("cannot check for duplicate addresses", zap.Error(err))
	}
	switch {
	case len(owners) > 0:
		v.answered = time.Now()
		g.noteOwners(owners)
		g.leaveTo(owners)
	case k.owner.Load() == nil:
		*v, cleared = vacancy{}, true
	case time.Since(v.answered) > ownerSilence:
		g.noteOwners(nil)
	}
	k.setCleared(cleared)
	return cleared
}

// noteOwners tells the agent and the log when the other owners change.
func (g *group) noteOwners(owners []vip.Owner) {
	var now *diag.Diagnostic
	if len(owners) > 0 {
		now = new(diag.ServedElsewhere(netcheck.OwnersText(owners)))
	}
	if was := g.vacancy.owner.Swap(now); was == now || was != nil && now != nil && *was == *now {
		return
	}
	g.agent.Report(agent.Bindable{Err: hint.Text(g.kernel.Bindable())})
}

// vouches reports, once for each group, whether `vipd init` has just checked for other owners or was told not to.
func (h *host) vouches(group string) bool {
	until, ok := h.vouched.LoadAndDelete(group)
	return ok && time.Now().Before(until.(time.Time)) //nolint:forcetypeassert // nothing else is stored
}

// vouch spares the first lease of each group the probe.
func (h *host) vouch() {
	for _, part := range h.cfg.settings().All() {
		h.vouched.Store(part.Group, time.Now().Add(10*time.Second+vacancyDetects*part.Detect))
	}
}
