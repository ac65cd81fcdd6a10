// Package kernel is the daemon's platform on a real host: the VIPs, the gates, the routes and the connections.
//
// The gate is the eBPF filter that drops the VIPs' packets after a deadline. To arm it is to install it, closed. It is
// broken if it may not be in effect on every interface, for example because another program has removed it. The package
// keeps one order: a VIP is bound only behind an armed gate, and is removed before its gate is.
package kernel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/daemon/restart"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

// Linux is a group's VIPs on their interfaces, and the gate that
// covers them. The election sets the gate's deadline; the agent does everything
// else.
type Linux struct {
	*vip.Binder
	// routes installs the group's routes and rules while the VIPs are bound.
	routes  *route.Manager
	log     *zap.Logger
	process *restart.Process // has the inherited gate; may be nil

	changes *vip.Changes // changes by other programs that Check has not yet examined
	watched *vip.Changes // for a named group, the default group's watcher, which it shares; else nil

	gate atomic.Pointer[vip.Gate] // nil until the gate is armed

	settling atomic.Bool // the gate is adopted, and Check must not replace its programs yet

	// binds counts the calls of Bind. A reset of connections ends when it changes, or it would hit those of the new
	// tenure.
	binds     atomic.Uint64
	resetting sync.WaitGroup // resets that have outlasted the open gate, and prepareResets
	prepared  *sync.Once     // prepareResets, for all groups

	added  atomic.Pointer[[]vip.Address] // by the last Change that added any
	copies atomic.Pointer[string]        // other programs' copies of the VIPs, as Present last found them

	mu sync.Mutex // serializes Check, Arm, Change and Close
	// broken points to why the gate is inactive, as of the last Check, or to nil if it works. It is never nil itself.
	broken atomic.Pointer[error]

	withheldGate *vip.Gate     // a gate that never opens, see Withhold; nil if no VIP is withheld
	withheld     []vip.Address // the VIPs behind that gate
}

var errNeverArmed = errors.New("the gate was never armed")

// New returns the kernel of a group, without a gate. process may be nil.
func New(cfg vip.Config, process *restart.Process, log *zap.Logger) *Linux {
	k := &Linux{Binder: vip.NewBinder(cfg), routes: route.NewManager(cfg.Instance, cfg.Routing, log), log: log, changes: vip.NewChanges()}
	k.process = process
	k.prepared = new(sync.Once)
	k.broken.Store(&errNeverArmed)
	return k
}

// Share makes a named group use the watcher and the listings of the default group.
func (k *Linux) Share(main *Linux) {
	k.watched = main.changes
	k.prepared = main.prepared
	k.ListWith(main.Binder)
}

// Broken returns the result of the last Check, without waiting for the kernel.
func (k *Linux) Broken() error { return *k.broken.Load() }

// SetDeadline moves the deadline of the gate. Without a gate there is nothing to open, and this
// host does not hold.
func (k *Linux) SetDeadline(boottime int64) {
	if g := k.gate.Load(); g != nil {
		g.SetDeadline(boottime)
	}
}

// Deadline returns when the gate closes, in nanoseconds of CLOCK_BOOTTIME; 0 if there is no gate.
func (k *Linux) Deadline() lease.Instant {
	if g := k.gate.Load(); g != nil {
		return lease.Instant(g.Deadline())
	}
	return 0
}

// Dropped returns how many packets the gate has dropped since Arm.
func (k *Linux) Dropped() uint64 {
	if g := k.gate.Load(); g != nil {
		return g.Dropped()
	}
	return 0
}

// Bind binds the VIPs and admits new connections. It fails if the gate is
// inactive, which the agent may not know yet.
func (k *Linux) Bind(validFor time.Duration) error {
	if err := k.Broken(); err != nil {
		return err
	}
	k.binds.Add(1)
	if g := k.gate.Load(); g != nil {
		g.Admit()
	}
	if err := k.Renew(validFor, k.changes); err != nil {
		return err
	}
	return k.installRoutes()
}

// Bindable returns why clients could not reach the addresses on this host. Bind succeeds without a carrier,
// so that a holder which no other host can replace keeps its addresses and connections.
func (k *Linux) Bindable() error {
	if err := cmp.Or(k.Binder.Bindable(), k.Carrier()); err != nil {
		return interfaceError{err}
	}
	if err := cmp.Or(CheckRoutes(k.Config()), checkRouteCarrier(k.Config())); err != nil {
		return interfaceError{route.Failure{Err: err}}
	}
	return nil
}

// Relay returns the relay of the gate, or nil.
func (k *Linux) Relay() *vip.Relay {
	if g := k.gate.Load(); g != nil {
		return g.Relay()
	}
	return nil
}

// Arm installs a closed gate, replacing any earlier one.
func (k *Linux) Arm() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := k.armWithheld(k.withheld); err != nil { // also removes one left by a previous run
		k.broken.Store(&err)
		return err
	}
	cfg := k.Config()
	if len(cfg.Addresses) == 0 {
		return k.disarm(cfg)
	}
	return k.installGate(cfg)
}

// installGate installs a closed gate for cfg. The next renewal of the lease opens it.
func (k *Linux) installGate(cfg vip.Config) error {
	g, err := armGate(cfg, k.log)
	k.broken.Store(&err)
	if err != nil {
		return err
	}
	// The new programs have replaced the old ones in the kernel, so only this process's references are left to drop.
	if old := k.gate.Swap(g); old != nil {
		old.Detach()
	}
	k.changes.Doubt() // WatchOrder watches the new gate from the next Check on
	k.prepareResets(cfg)
	return nil
}

// disarm removes the gate. A host without VIPs needs none.
func (k *Linux) disarm(cfg vip.Config) error {
	if g := k.gate.Swap(nil); g != nil {
		g.Detach()
	}
	_, err := vip.Clear(cfg)
	k.broken.Store(&err)
	return err
}

// Check asks the kernel whether the gate is active. Once found broken, the gate
// counts as broken until Arm succeeds.
func (k *Linux) Check() error {
	k.routes.Recheck()
	k.mu.Lock()
	defer k.mu.Unlock()
	if g := k.gate.Load(); k.Broken() == nil && g != nil && !k.settling.Load() {
		err := g.CheckChanges(k.changes)
		if err == nil && k.withheldGate != nil {
			err = k.withheldGate.Check()
		}
		k.broken.Store(&err)
	}
	return k.Broken()
}

// Watch watches for other programs' changes to interfaces, addresses, filters
// and tcx programs, and restores the routes and rules that they delete.
func (k *Linux) Watch(ctx context.Context, ready func()) error {
	defer k.routes.Maintain()()
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	wg.Go(func() { k.sweepFlows(ctx) })
	if k.watched == nil {
		wg.Go(func() { vip.WatchOrder(ctx, k.changes) })
		return vip.Watch(ctx, k.changes, ready)
	}
	defer k.watched.Share(k.changes, k.Binder)()
	ready()
	<-ctx.Done()
	return nil
}

// Changed returns a channel that is signalled after a change.
func (k *Linux) Changed() <-chan struct{} { return k.changes.Told() }

// Close closes the gate and removes the VIPs. The closed gate stays in the
// kernel.
func (k *Linux) Close() error {
	defer k.resetting.Wait()
	k.mu.Lock()
	defer k.mu.Unlock()
	// The gate stays in effect after Detach, so whether it worked decides what has to be removed.
	gated := k.Broken() == nil
	k.broken.Store(&errNeverArmed)
	if g := k.gate.Swap(nil); g != nil {
		g.Detach()
	}
	if k.withheldGate != nil {
		k.withheldGate.Detach()
		k.withheldGate = nil
	}
	return k.unbindWithRoutes(gated)
}

// Clear removes the VIPs and then the gate. The gate stays if a VIP cannot be
// removed.
func (k *Linux) Clear() error {
	if err := k.Close(); err != nil {
		return err
	}
	_, err := vip.Clear(k.Config())
	return errors.Join(err, k.Withhold(nil))
}

// Change applies a changed configuration, and binds its new VIPs for validFor, unless that is 0. After an error it
// restores the old one, as far as it can.
func (k *Linux) Change(next vip.Config, validFor time.Duration) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	before := k.Config()
	if reflect.DeepEqual(before, next) {
		return nil
	}
	if err := k.exchangeWithRoutes(before, next, validFor); err != nil {
		if undone := k.exchangeWithRoutes(next, before, validFor); undone != nil {
			err = errors.Join(err, fmt.Errorf("undo that: %w", undone))
		}
		return err
	}
	added := next.Without(before).Addresses
	if last := k.added.Load(); last != nil && len(added) == 0 { // a reload adds in one change, and removes in the next
		added = slices.DeleteFunc(slices.Clone(*last), func(a vip.Address) bool { return !slices.Contains(next.Addresses, a) })
	}
	k.added.Store(&added)
	return nil
}

// reconfigure changes the VIPs in the order that leaves none without a gate: it unbinds those that go, changes the
// gate, and then binds the new ones.
func (k *Linux) reconfigure(before, next vip.Config, validFor time.Duration) error {
	if err := k.unbindChanged(before, next); err != nil {
		return err
	}
	if len(next.Addresses) == 0 {
		k.Set(next)
		return k.disarm(next)
	}
	g := k.gate.Load()
	armed := k.Broken() == nil // otherwise the agent arms a gate for next, and then binds the new VIPs
	var err error
	switch {
	case armed && g == nil: // the group's first VIPs
		err = k.installGate(next)
	case armed:
		err = g.Change(next)
	}
	if err != nil {
		return err
	}
	k.Set(next)
	if validFor == 0 || !armed {
		return nil
	}
	return vip.NewBinder(next.Without(before)).Bind(validFor)
}

// Added returns the VIPs that the last Change added, or all if that was before a restart.
func (k *Linux) Added() []vip.Address {
	if added := k.added.Load(); added != nil {
		return *added
	}
	return k.Config().Addresses
}

// Boottime reads the clock of the gate.
func Boottime() lease.Instant { return lease.Instant(vip.Boottime()) }

// interfaceError is an obstacle that the state of the interfaces causes.
type interfaceError struct{ error }

func (e interfaceError) Unwrap() error { return e.error }

// OfInterfaces marks the error as one that a holder tolerates for a moment.
func (interfaceError) OfInterfaces() {}
