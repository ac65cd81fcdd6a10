// Package placement decides which of a group's VIPs this host may have, given the grants and the other machines on the
// network, and says how far the host has come in its term.
//
// A lease only excludes the other members of the same group. Two more things can forbid a VIP. Another group may have
// it: so a host claims its VIPs in the cluster's log, and waits for the grant. Or a machine outside the cluster may
// have it: so the network is probed before the group first serves. The gate opens only if neither is the case.
package placement

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/daemon/permit"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

// Kernel is the part of the kernel that a [Placer] uses.
type Kernel interface {
	lease.Gate
	// Bindable returns why the interfaces could not carry the VIPs, or nil.
	Bindable() error
	// Change makes the gate cover the VIPs of next. It also binds the new ones for validFor, unless that is 0.
	Change(next vip.Config, validFor time.Duration) error
	// Withhold puts exactly these VIPs behind a second gate that never opens.
	Withhold([]vip.Address) error
	// Foreign lists the copies of the VIPs that another program has added to this host.
	Foreign() ([]string, error)
}

// Segment probes the network for other machines that answer for all or some of the VIPs.
type Segment interface {
	Owners(questions int) ([]vip.Owner, error)
	OwnersOf([]vip.Address) ([]vip.Owner, error)
}

// Config holds the dependencies of a [Placer]. All fields are required.
type Config struct {
	Name     string
	Settings func() *config.Config // of the group
	File     func() *config.Config // of all groups
	Kernel   Kernel
	Segment  Segment
	// Pace limits the rate of this host's probes and announcements.
	Pace *lanwatch.Queues
	// Lock is shared by all groups and by the reload.
	Lock    Lock
	All     func() []*Placer // the groups on this host
	Vouched func() bool      // the first lease needs no probe
	// Stopping reports whether the group was asked to stop. Its placement then stays as it is.
	Stopping func() bool
	Ending   <-chan struct{} // closed when the group's features are cancelled
	Log      *zap.Logger

	// Configure passes a placement on to the group's features while the agent waits. Applied is called when
	// the agent has its new policy.
	Configure func(want, active *config.Config)
	Applied   func()
}

// Placer is one group's VIPs on this host.
type Placer struct {
	Config
	Permit        *permit.Permit // the election's gate
	Node, Cluster *election.Node // of this group and of the default group; see Attach
	Agent         *agent.Agent   // set by the caller before anything runs

	// grants opens and closes the permit as the grants come and go.
	grants *grants
	// claimed is what this host asks the cluster for.
	claimed vipClaim
	// vacancy tells the permit whether another machine may have the VIPs.
	vacancy *vacancy
	// tenures is sent when the result of [Placer.Tenure] may have changed.
	tenures *wait.Broadcast
	// taken has the VIPs that are left to other machines; nil if there are none.
	taken  atomic.Pointer[taken]
	placed atomic.Pointer[Placement] // changed only under the Lock
	// blocked is the refusal that a reload has frozen, so that the group does not begin to serve in the middle of it;
	// else nil.
	blocked atomic.Pointer[error]
	// cutOff is the last argument of [Placer.SetCutOff]; nil before the first.
	cutOff atomic.Pointer[error]
	// recheck makes [Placer.followGrants] compute the placement again.
	recheck wait.Signal

	// awaitsFirstGrant reports whether the cluster has yet to answer this host's first claim. It is nil except in the
	// default group.
	awaitsFirstGrant func() bool
}

// New returns a group whose gate stays closed. Open the election with its Permit, and then call Attach.
func New(cfg Config) *Placer {
	c := cfg.Settings()
	g := &Placer{Config: cfg, tenures: new(wait.Broadcast), recheck: wait.NewSignal()}
	g.vacancy = &vacancy{verdicts: g.tenures, wanted: wait.NewSignal(), left: wait.NewSignal()}
	g.Permit = permit.New(cfg.Kernel, g.vacancy.wanted.Send, g.tenures.Send)
	g.vacancy.permit = g.Permit
	g.grants = &grants{allow: g.Permit.SetGranted, granted: g.granted, parts: []*config.Config{c}}
	g.grants.imminent.pending = g.expectsGrant
	g.grants.imminent.await = g.awaitGrant
	g.placed.Store(&Placement{Want: c, Active: c})
	return g
}

// Attach claims the VIPs in the log of the cluster.
func (g *Placer) Attach(node, cluster *election.Node) {
	g.Node = node
	g.Cluster = cluster
	g.claimed.node = cluster
	g.claimed.group = g.Name
	g.Claim(config.VIPAddresses(g.Active()))
}

// granted returns nil if the VIPs of a configuration may be bound, and otherwise why not.
func (g *Placer) granted(part *config.Config) error {
	if reason := g.blocked.Load(); reason != nil {
		return *reason
	}
	return g.claimed.granted(config.VIPAddresses(part))
}

// Now returns the current placement.
func (g *Placer) Now() *Placement { return g.placed.Load() }

// Active returns the part of the configuration that is in effect.
func (g *Placer) Active() *config.Config { return g.Now().Active }

// Recheck has the placement compared with the configuration and the grants again. It does not block.
func (g *Placer) Recheck() { g.recheck.Send() }

// MayBind returns nil if the VIPs are granted and no other machine has them. It may wait for a grant and a probe.
func (g *Placer) MayBind() error {
	// The grant comes first. Until then another group may rightly serve the VIPs, and a probe would only find its
	// holder.
	if err := g.grants.await(); err != nil {
		return err
	}
	return g.vacancy.await()
}

// Bindable returns why this host could not bind the VIPs, or nil.
func (g *Placer) Bindable() error {
	if err := g.grants.obstacle(); err != nil {
		return err
	}
	if d := g.vacancy.owner.Load(); d != nil {
		return d.Err()
	}
	if err := g.cutOff.Load(); err != nil && *err != nil {
		return *err
	}
	return g.Kernel.Bindable()
}

// SetCutOff says why clients would not reach this host although its interfaces work; nil means that they would.
func (g *Placer) SetCutOff(err error) {
	g.cutOff.Store(&err)
	g.reportBindable()
}

// IsCutOff reports whether the last call of [Placer.SetCutOff] had an error.
func (g *Placer) IsCutOff() bool {
	err := g.cutOff.Load()
	return err != nil && *err != nil
}

// reportBindable tells the agent that an obstacle has come or gone.
func (g *Placer) reportBindable() {
	err := g.Bindable()
	_, ofRoutes := errors.AsType[route.Failure](err)
	_, isWait := errors.AsType[unansweredError](err)
	g.Agent.Report(agent.Bindable{Err: hint.Text(err), OfRoutes: ofRoutes, IsWait: isWait})
}

// AwaitVIPs blocks until the VIPs are granted and no other machine serves them. That may be the previous holder, in
// another group or in the cluster that it has recovered.
func (g *Placer) AwaitVIPs(ctx context.Context) error {
	if !g.AwaitTenure(ctx, func() bool { return g.grants.check() == nil && g.vacancy.await() == nil }) {
		return context.Cause(ctx)
	}
	return nil
}

// Features returns the loops that follow the grants and the other machines.
func (g *Placer) Features() feature.List {
	return feature.List{
		{Name: "vacancy", Run: g.watchVacancy, Diagnose: g.diagnose},
		{Name: "taken VIPs", Run: g.watchTaken},
		{Name: "grants", Run: g.watchGrants},
		{Name: "placement", Run: g.followGrants, Describe: g.describe},
	}
}

func (g *Placer) diagnose(cluster.Status) []diag.Diagnostic {
	if d := g.vacancy.owner.Load(); d != nil {
		return []diag.Diagnostic{*d}
	}
	return g.taken.Load().diagnostics()
}

func (g *Placer) describe(_ cluster.Status, status *control.Status) {
	here := g.Agent.State().Addresses
	c := g.Settings()
	v := &status.VIP
	v.Addresses = config.VIPPrefixes(c.VIP)
	v.NoAddress = c.NoAddress
	v.Bound = here.Complete || here.UnbindErr != ""
	v.Answering = g.Tenure().Stage == Answering
	if len(c.VIP.Addresses) > 0 {
		v.Interface = c.VIP.Addresses[0].Interface
	}
}

// Lock is a semaphore of size one that serializes configuration changes.
type Lock chan struct{}

// Begin acquires the semaphore. Call end to release it.
func (l Lock) Begin(ctx context.Context) (end func(), err error) {
	select {
	case l <- struct{}{}:
		return func() { <-l }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
