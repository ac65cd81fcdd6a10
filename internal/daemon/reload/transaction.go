package reload

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// This file applies a reload so that no VIP is ever served by two groups (Rule "one group", test/model/grants.pml).
//
// Each group has its own lease, and the hosts reload at different times. So a lease does not keep a VIP that the file
// moves to another group from being on two hosts. For that, a host claims its VIPs for a group in the cluster's log,
// and the leader grants those that no other group claims. A claim must therefore be made before a VIP is bound, and be
// kept until the VIP is unbound and its service has stopped.

// transaction applies a configuration file to all of its groups or to none. [transaction.prepare] gives up no claim, so
// a rollback needs no new grant, and removes no VIP or route before [transaction.move], so clients do not notice one.
// Only [transaction.commit] removes the others. The commit releases the VIPs that leave a group after the hooks of a
// removed group have stopped its service. The caller holds [Reloader.Lock].
type transaction struct {
	host *Reloader
	file *config.Config
	// changes has one element for each group that the file is applied to.
	changes []*groupChange
	moving  []string // the VIPs that the file moves to another group
	// undo reverts the steps of prepare so far. A rollback calls it in reverse order.
	undo []func(context.Context) error
}

// The rules of a transaction that the simulator's mutants leave out.
const (
	ruleClaimUntilCommit  = "claim until commit"
	ruleClaimUntilStopped = "claim until stopped"
)

// groupChange is one group's part of a transaction.
type groupChange struct {
	*Target
	// now and next are the group's configuration before and after the reload.
	now, next *config.Config
	// restarts says that the group stops and starts again with the file, since the file adds or removes it. The group
	// keeps its hooks and its claim until then, so that no other group starts the service earlier.
	restarts bool
	checks   []health.Check // health checks of its ports
}

// ErrRollback reports that a rejected reload could not be fully undone.
var ErrRollback = errors.New("the previous configuration is not fully restored; the daemon keeps trying")

// apply applies file to the groups, or changes nothing. The warnings say what went wrong after the commit.
func (h *Reloader) apply(ctx context.Context, groups []*Target, file *config.Config) (warnings []string, err error) {
	t := &transaction{host: h, file: file}
	for _, g := range groups {
		t.moving = append(t.moving, config.LeavingVIPs(g.Current.Load(), file)...)
	}
	for _, g := range groups {
		c := &groupChange{Target: g, now: g.Current.Load(), next: file.In(g.Name)}
		c.restarts = g.RestartsFor(c.next)
		if c.restarts {
			c.next = config.WithoutVIPs(c.now, t.moving)
		}
		t.changes = append(t.changes, c)
	}
	if err := t.prepare(ctx); err != nil {
		return nil, errors.Join(err, t.rollback(context.WithoutCancel(ctx)))
	}
	return t.commit(context.WithoutCancel(ctx)), nil
}

// RestartsFor reports whether the group must restart to apply next: it is
// already stopping, or this host switches between candidate and witness.
func (g *Target) RestartsFor(next *config.Config) bool {
	return g.Restartable && (g.Stopping() || g.Current.Load().Node.Witness != next.Node.Witness)
}

// staying returns the changes of the groups that keep running.
func (t *transaction) staying() []*groupChange {
	return slices.DeleteFunc(slices.Clone(t.changes), func(c *groupChange) bool { return c.restarts })
}

// prepare makes all steps that can fail, and records how to undo each. The ones that clients could notice come last.
func (t *transaction) prepare(ctx context.Context) error {
	if len(t.moving) > 0 && t.host.Stopping() { // the new group may have ended already
		return hint.New(t.moving[0]+" can't move to another group while vipd stops", "the next start applies the file")
	}
	t.keepBlocked()
	if err := t.acquireGrants(ctx); err != nil {
		return err
	}
	if err := t.acquirePorts(ctx); err != nil {
		return err
	}
	for _, c := range t.staying() {
		if err := t.setVIP(ctx, c, config.ExtendedVIPs(c.VIPs.Now().Want.VIP, c.next.VIP, t.moving)); err != nil {
			return err
		}
	}
	if err := t.move(ctx); err != nil {
		return errors.Join(err, errors.New("the VIPs that were to change groups are back, but their connections may have been reset"))
	}
	return nil
}

// move puts the VIPs that change groups behind their new gates. A VIP can be behind only one gate, so this step has to
// remove first. The step comes last, when nothing but a gate can fail.
func (t *transaction) move(ctx context.Context) error {
	for _, c := range t.changes {
		if err := t.setVIP(ctx, c, config.WithoutVIPs(c.VIPs.Now().Want, t.moving).VIP); err != nil {
			return err
		}
	}
	for _, c := range t.staying() {
		now := c.VIPs.Now().Want.VIP
		to := config.ExtendedVIPs(now, c.next.VIP, nil)
		to.Routing = now.Routing
		if len(to.Addresses) == len(now.Addresses) {
			continue
		}
		if err := t.setVIP(ctx, c, to); err != nil {
			return err
		}
	}
	return nil
}

// keepBlocked keeps the groups that lack a grant from serving until the commit, and those that restart until
// their end. Such a group would otherwise start its service as soon as prepare takes the disputed VIPs out.
func (t *transaction) keepBlocked() {
	for _, c := range t.changes {
		if c.VIPs.Block() {
			t.undo = append(t.undo, func(context.Context) error {
				c.VIPs.Unblock()
				return nil
			})
		}
	}
}

// acquireGrants claims the addresses that are new to this host. A holder would bind them at once, so it waits for the
// grant. All groups claim before any waits, so that the waits overlap.
func (t *transaction) acquireGrants(ctx context.Context) error {
	for _, c := range t.staying() {
		c.VIPs.Claim(slices.Concat(config.VIPAddresses(c.now), config.Except(config.VIPAddresses(c.next), t.moving)))
		if leftOut(ruleClaimUntilCommit) {
			c.VIPs.Claim(config.Except(config.VIPAddresses(c.next), t.moving))
		}
		t.undo = append(t.undo, func(context.Context) error {
			c.VIPs.Claim(config.VIPAddresses(c.now))
			return nil
		})
	}
	for _, c := range t.staying() {
		if added := config.Except(config.VIPAddresses(c.next), slices.Concat(config.VIPAddresses(c.now), t.moving)); len(added) > 0 && c.VIPs.Serves() {
			if err := t.host.Cluster.Claims.AwaitGrant(ctx, c.Name, added); err != nil {
				return err
			}
		}
	}
	return nil
}

// acquirePorts moves the listeners. A group may need a port that a later group
// gives up, so it retries as long as any group makes progress.
func (t *transaction) acquirePorts(ctx context.Context) error {
	left := t.staying()
	for len(left) > 0 {
		var failed []*groupChange
		var failures error
		for _, c := range left {
			var err error
			if c.checks, err = c.Listen(ctx, c.next); err != nil {
				failed = append(failed, c)
				failures = errors.Join(failures, err)
				continue
			}
			t.undo = append(t.undo, func(ctx context.Context) error {
				_, err := c.Listen(ctx, c.now)
				return err
			})
		}
		if len(failed) == len(left) {
			return failures
		}
		left = failed
	}
	return nil
}

// setVIP is [groupChange.setVIP] with a rollback.
func (t *transaction) setVIP(ctx context.Context, c *groupChange, to vip.Config) error {
	before := c.VIPs.Now().Want.VIP
	if err := c.setVIP(ctx, to); err != nil {
		return err
	}
	t.undo = append(t.undo, func(ctx context.Context) error { return c.setVIP(ctx, before) })
	return nil
}

// setVIP changes a group's addresses in the kernel, and nothing else.
func (c *groupChange) setVIP(ctx context.Context, to vip.Config) error {
	if reflect.DeepEqual(c.VIPs.Now().Want.VIP, to) {
		return nil
	}
	step := *c.now
	step.VIP = to
	return c.VIPs.Activate(ctx, &step)
}

// rollback undoes prepare. If a step fails, it goes on with the others, and leaves the rest to the groups' own retries.
func (t *transaction) rollback(ctx context.Context) error {
	var failures error
	for _, undo := range slices.Backward(t.undo) {
		failures = errors.Join(failures, undo(ctx))
	}
	if failures == nil {
		return nil
	}
	for _, c := range t.changes {
		c.VIPs.Recheck()
	}
	return fmt.Errorf("%w: %s", ErrRollback, hint.Text(failures))
}

// commit cannot fail. Package placement retries whatever the kernel rejects
// now.
func (t *transaction) commit(ctx context.Context) (warnings []string) {
	before := t.host.File()
	for _, c := range t.staying() {
		_ = c.setVIP(ctx, c.next.VIP) // c.commit tries again, and reports the error
	}
	for _, c := range t.changes {
		if err := c.commit(ctx, t.file); err != nil {
			warnings = append(warnings, "group "+feature.DisplayName(c.next)+": "+hint.Text(err))
		}
	}
	for _, c := range t.staying() { // first release, or this host would dispute an address with itself
		c.VIPs.Claim(config.Except(config.VIPAddresses(c.next), t.moving))
	}
	for _, c := range t.staying() {
		c.VIPs.Claim(config.VIPAddresses(c.next))
	}
	t.host.claimForNewGroups(before, t.file)
	ctx, cancel := context.WithTimeout(ctx, movedGrantTimeout)
	defer cancel()
	for _, c := range t.staying() {
		if c.Node.Lease().Held && len(config.Except(config.VIPAddresses(c.next), t.moving)) < len(c.next.VIP.Addresses) {
			_ = t.host.Cluster.Claims.AwaitGrant(ctx, c.Name, config.VIPAddresses(c.next)) // else the status shows the dispute
		}
		_ = c.VIPs.Reconcile(ctx) // package placement retries, and logs the error
		c.VIPs.Recheck()
	}
	return warnings
}

// movedGrantTimeout is how long a reload waits to bind the addresses that it has moved between groups.
const movedGrantTimeout = 5 * time.Second

// commit makes next the group's configuration.
func (c *groupChange) commit(ctx context.Context, file *config.Config) (err error) {
	if c.restarts {
		c.Current.Store(c.next)
		if leftOut(ruleClaimUntilStopped) {
			c.VIPs.Claim(config.VIPAddresses(c.next))
		}
		c.StopOnce()
		return nil
	}
	if c.now.RunsService() && !c.next.RunsService() && !c.next.HasVIP() {
		err = c.Service.Remove(ctx, file)
	}
	c.Current.Store(c.next)
	if failed := c.VIPs.Activate(ctx, c.next); !c.Stopping() {
		err = errors.Join(err, failed)
	}
	c.VIPs.Unblock()
	c.Monitor.Set(slices.Concat(c.Features().Checks(c.next), c.next.Checks, c.checks))
	c.JSON.Store(c.next.Log.JSON)
	if c.next.Log.Level != c.now.Log.Level { // otherwise keep a level that an operator has set
		c.Level.SetLevel(c.next.Log.Level)
	}
	var keys []string // the values may be secret
	for _, d := range config.Difference(c.now, c.next) {
		keys = append(keys, d.Key)
	}
	if len(keys) > 0 {
		events.ConfigurationChanged.Info(c.Log, zap.Strings("keys", keys))
	}
	return err
}

// CatchUp applies any reload that a group missed while it was starting. It
// retries until it succeeds or ctx is done.
func (h *Reloader) CatchUp(ctx context.Context, g *Target) error {
	for logged := false; ; logged = true {
		end, err := h.Lock.Begin(ctx)
		if err != nil {
			return nil //nolint:nilerr // the group stops
		}
		if file := h.File(); !reflect.DeepEqual(g.Current.Load(), file.In(g.Name)) {
			_, err = h.apply(ctx, []*Target{g}, file)
		}
		end()
		if err == nil {
			return nil
		}
		if !logged {
			g.Log.Warn("the current configuration is not applied to the group yet", zap.Error(err), zap.String("hint", hint.Of(err)))
		}
		if !wait.Sleep(ctx, time.Second) {
			return nil
		}
	}
}

// claimForNewGroups updates the claims of the groups that have not been
// bootstrapped. All other groups are running or about to, and update their own
// claims, since only they know when their VIPs are unbound.
func (h *Reloader) claimForNewGroups(now, next *config.Config) {
	founded := h.Cluster.Groups()
	for _, part := range slices.Concat(now.Groups, next.Groups) {
		if !slices.ContainsFunc(founded, func(g cluster.GroupInfo) bool { return g.Name == part.Group }) {
			h.Cluster.Claims.Claim(part.Group, config.VIPAddresses(next.In(part.Group)))
		}
	}
}
