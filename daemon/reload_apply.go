package daemon

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/event"

	"go.uber.org/zap"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// transaction applies a configuration file to all of its groups or to none.
// [transaction.prepare] gives up no claim, so a rollback needs no new grant, and
// removes no VIP or route before [transaction.move], so clients do not notice one.
// Only [transaction.commit] removes the others. It releases the VIPs that leave a group
// after the hooks of a removed group have stopped its service. The caller holds
// [host.reloads].
type transaction struct {
	host    *host
	file    *config.Config
	changes []*groupChange
	moving  []string // the VIPs that the file moves to another group
	undo    []func(context.Context) error
}

// The rules of a transaction that the simulator's mutants leave out.
const (
	ruleClaimUntilCommit  = "claim until commit"
	ruleClaimUntilStopped = "claim until stopped"
)

// groupChange is one group's part of a transaction.
type groupChange struct {
	*group
	now, next *config.Config
	// restarts says that the group stops and starts again with the file, since the file adds or removes it.
	// It keeps its hooks and its claim until then, so that no other group starts the service earlier.
	restarts bool
	checks   []health.Check // health checks of its ports
}

// errRollback reports that a rejected reload could not be fully undone.
var errRollback = errors.New("the previous configuration is not fully restored; the daemon keeps trying")

// apply applies file to the groups, or changes nothing. The warnings say what went wrong after the commit.
func (h *host) apply(ctx context.Context, groups []*group, file *config.Config) (warnings []string, err error) {
	t := &transaction{host: h, file: file}
	for _, g := range groups {
		t.moving = append(t.moving, leaving(g.cfg.settings(), file)...)
	}
	for _, g := range groups {
		c := &groupChange{group: g, now: g.cfg.settings(), next: file.In(g.name)}
		if c.restarts = g.restartsFor(c.next); c.restarts {
			c.next = without(c.now, t.moving)
		}
		t.changes = append(t.changes, c)
	}
	if err := t.prepare(ctx); err != nil {
		return nil, errors.Join(err, t.rollback(context.WithoutCancel(ctx)))
	}
	return t.commit(context.WithoutCancel(ctx)), nil
}

// leaving lists the VIPs of a group that file moves to another group.
func leaving(part, file *config.Config) []string {
	elsewhere := except(ips(file.Floating()), addressStrings(file.In(part.Group)))
	return slices.DeleteFunc(addressStrings(part), func(a string) bool { return !slices.Contains(elsewhere, a) })
}

// restartsFor reports whether the group must restart to apply next: it is
// already stopping, or this host switches between candidate and witness.
func (g *group) restartsFor(next *config.Config) bool {
	return g.restartable && (g.stops.Load() > 0 || g.cfg.settings().Node.Witness != next.Node.Witness)
}

// staying returns the changes of the groups that keep running.
func (t *transaction) staying() []*groupChange {
	return slices.DeleteFunc(slices.Clone(t.changes), func(c *groupChange) bool { return c.restarts })
}

func (t *transaction) prepare(ctx context.Context) error {
	if len(t.moving) > 0 && t.host.stops.Load() > 0 { // the new group may have ended already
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
		if err := t.setVIP(ctx, c, extended(c.placed.Load().want.VIP, c.next.VIP, t.moving)); err != nil {
			return err
		}
	}
	if err := t.move(ctx); err != nil {
		return errors.Join(err, errors.New("the VIPs that were to change groups are back, but their connections may have been reset"))
	}
	return nil
}

// move puts the VIPs that change groups behind their new gates. A VIP can be behind only one gate, so this step
// has to remove first. It comes last, when nothing but a gate can fail.
func (t *transaction) move(ctx context.Context) error {
	for _, c := range t.changes {
		if err := t.setVIP(ctx, c, without(c.placed.Load().want, t.moving).VIP); err != nil {
			return err
		}
	}
	for _, c := range t.staying() {
		now := c.placed.Load().want.VIP
		to := extended(now, c.next.VIP, nil)
		if to.Routing = now.Routing; len(to.Addresses) == len(now.Addresses) {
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
		if err := c.grants.check(); err != nil && c.blocked.CompareAndSwap(nil, &err) {
			t.undo = append(t.undo, func(context.Context) error { c.unblock(); return nil })
		}
	}
}

// unblock ends the effect of keepBlocked.
func (g *group) unblock() {
	if g.blocked.Swap(nil) != nil && g.grants.check() == nil {
		g.reportBindable()
	}
}

// acquireGrants claims the addresses that are new to this host. A holder would bind them at once, so it
// waits for the grant.
func (t *transaction) acquireGrants(ctx context.Context) error {
	for _, c := range t.staying() {
		c.claim(slices.Concat(addressStrings(c.now), except(addressStrings(c.next), t.moving)))
		if leftOut(ruleClaimUntilCommit) {
			c.claim(except(addressStrings(c.next), t.moving))
		}
		t.undo = append(t.undo, func(context.Context) error { c.claim(addressStrings(c.now)); return nil })
	}
	for _, c := range t.staying() {
		if added := except(addressStrings(c.next), slices.Concat(addressStrings(c.now), t.moving)); len(added) > 0 && c.serves() {
			if err := t.host.node.AwaitGrant(ctx, c.name, added); err != nil {
				return err
			}
		}
	}
	return nil
}

// acquirePorts moves the listeners. A group may need a port that a later group
// gives up, so it retries as long as any group makes progress.
func (t *transaction) acquirePorts(ctx context.Context) error {
	for left := t.staying(); len(left) > 0; {
		var failed []*groupChange
		var failures error
		for _, c := range left {
			var err error
			if c.checks, err = c.cfg.Listen(ctx, c.next); err != nil {
				failed, failures = append(failed, c), errors.Join(failures, err)
				continue
			}
			t.undo = append(t.undo, func(ctx context.Context) error { _, err := c.cfg.Listen(ctx, c.now); return err })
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
	before := c.placed.Load().want.VIP
	if err := c.setVIP(ctx, to); err != nil {
		return err
	}
	t.undo = append(t.undo, func(ctx context.Context) error { return c.setVIP(ctx, before) })
	return nil
}

// setVIP changes a group's addresses in the kernel, and nothing else.
func (c *groupChange) setVIP(ctx context.Context, to vip.Config) error {
	if reflect.DeepEqual(c.placed.Load().want.VIP, to) {
		return nil
	}
	step := *c.now
	step.VIP = to
	return c.activate(ctx, &step)
}

func (t *transaction) rollback(ctx context.Context) error {
	var failures error
	for _, undo := range slices.Backward(t.undo) {
		failures = errors.Join(failures, undo(ctx))
	}
	if failures == nil {
		return nil
	}
	for _, c := range t.changes {
		c.recheck.Send()
	}
	return fmt.Errorf("%w: %s", errRollback, hint.Text(failures))
}

// commit cannot fail. [group.followGrants] retries whatever the kernel rejects
// now.
func (t *transaction) commit(ctx context.Context) (warnings []string) {
	before := t.host.cfg.settings()
	for _, c := range t.staying() {
		_ = c.setVIP(ctx, c.next.VIP) // c.commit tries again, and reports the error
	}
	for _, c := range t.changes {
		if err := c.commit(ctx, t.file); err != nil {
			warnings = append(warnings, "group "+c.displayName()+": "+hint.Text(err))
		}
	}
	for _, c := range t.staying() { // first release, or this host would dispute an address with itself
		c.claim(except(addressStrings(c.next), t.moving))
	}
	for _, c := range t.staying() {
		c.claim(addressStrings(c.next))
	}
	t.host.claimForNewGroups(before, t.file)
	ctx, cancel := context.WithTimeout(ctx, movedGrantTimeout)
	defer cancel()
	for _, c := range t.staying() {
		if c.node.Lease().Held && len(except(addressStrings(c.next), t.moving)) < len(c.next.VIP.Addresses) {
			_ = t.host.node.AwaitGrant(ctx, c.name, addressStrings(c.next)) // else the status shows the dispute
		}
		_ = c.reconcile(ctx) // followGrants retries, and logs the error
		c.recheck.Send()
	}
	return warnings
}

// movedGrantTimeout is how long a reload waits to bind the addresses that it has moved between groups.
const movedGrantTimeout = 5 * time.Second

// commit makes next the group's configuration.
func (c *groupChange) commit(ctx context.Context, file *config.Config) (err error) {
	if c.restarts {
		c.cfg.Settings.Store(c.next)
		if leftOut(ruleClaimUntilStopped) {
			c.claim(addressStrings(c.next))
		}
		c.stopOnce()
		return nil
	}
	if c.now.RunsService() && !c.next.RunsService() && !c.next.HasVIP() {
		err = c.removeService(ctx, file)
	}
	c.cfg.Settings.Store(c.next)
	if failed := c.activate(ctx, c.next); c.stops.Load() == 0 {
		err = errors.Join(err, failed)
	}
	c.unblock()
	c.cfg.Monitor.Set(c.withUnitChecks(c.next, c.withCloudCheck(c.next, slices.Concat(c.next.Checks, c.checks))))
	c.cfg.JSON.Store(c.next.Log.JSON)
	if c.next.Log.Level != c.now.Log.Level { // otherwise keep a level that an operator has set
		c.cfg.Level.SetLevel(c.next.Log.Level)
	}
	var keys []string // the values may be secret
	for _, d := range config.Difference(c.now, c.next) {
		keys = append(keys, d.Key)
	}
	if len(keys) > 0 {
		event.ConfigurationChanged.Info(c.cfg.Log, zap.Strings("keys", keys))
	}
	return err
}

// removeService stops the service of a default group that has left the file. The group keeps running for the cluster.
func (c *groupChange) removeService(ctx context.Context, file *config.Config) error {
	ran := c.agent.State().Run.Service == dirty.MayRun
	ofHooks, ofUnits := c.hooks.stopService(ctx, "the group has left the configuration", c.next.Hooks)
	failure := ""
	if ran || c.agent.State().Run.Service == dirty.MayRun {
		failure = hint.Text(ofHooks)
	}
	_ = c.agent.RemoveService(ctx, failure) // an agent that has ended has said what may run
	return errors.Join(ofHooks, ofUnits, c.requestFencing(ctx, file, failure != "" || ofUnits != nil))
}

// catchUp applies any reload that a group missed while it was starting. It
// retries until it succeeds or ctx is done.
func (h *host) catchUp(ctx context.Context, g *group) error {
	for logged := false; ; logged = true {
		end, err := h.reloads.begin(ctx)
		if err != nil {
			return nil //nolint:nilerr // the group stops
		}
		if file := h.cfg.settings(); !reflect.DeepEqual(g.cfg.settings(), file.In(g.name)) {
			_, err = h.apply(ctx, []*group{g}, file)
		}
		end()
		if err == nil {
			return nil
		}
		if !logged {
			g.cfg.Log.Warn("the current configuration is not applied to the group yet", zap.Error(err), zap.String("hint", hint.Of(err)))
		}
		if !wait.Sleep(ctx, time.Second) {
			return nil
		}
	}
}
