package dirty

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// This file has a dirty host's part of the proof by watchdog (test/model/watchdog.pml); expiry.go has the successor's.
//
// A run with a timeout is guarded: the watchdog is armed until the run has ended, and is fed only while this host has
// the lease of the run's group. The device is armed before the log learns of a guard. A guard that a reload releases
// stays in force until the log no longer has it.

const (
	// unfedPoll is how often a host that may not feed looks at its leases.
	unfedPoll = 100 * time.Millisecond
	// armRetry is how long a host is ineligible after it has failed to arm.
	armRetry = 30 * time.Second
)

var errRearming = errors.New("the watchdog is getting its new settings")

// watchdogGuard is the watchdog of a host.
type watchdogGuard struct {
	host watchdog.Kernel
	log  *zap.Logger
	// due wakes [Keeper.RunWatchdog] after a change of the runs or the settings.
	due wait.Signal

	turn  chan struct{} // semaphore: held during a step; guards the next three
	timer *watchdog.Timer
	// unfed says that the last step has withheld the feed for lack of a lease.
	unfed  bool
	logged string // the last failure in the log

	// guarded by [Keeper.mu]
	failure error // of the last attempt to arm, or of a later one to disarm
	// failedAt is when failure was set. It makes the host ineligible for [armRetry] from then.
	failedAt time.Time
}

// useWatchdog takes over what an earlier process has guarded.
func (k *Keeper) useWatchdog(host watchdog.Kernel, log *zap.Logger) {
	k.guard = &watchdogGuard{host: host, log: log, due: wait.NewSignal(), turn: make(chan struct{}, 1), timer: watchdog.New(host)}
	var runs []Run
	_ = json.Unmarshal(k.guard.timer.Note().Runs, &runs) // without a note there are none
	k.own.inherit(runs, false)
}

// RunWatchdog arms, feeds and disarms until ctx is done.
func (k *Keeper) RunWatchdog(ctx context.Context) error {
	for {
		var later <-chan time.Time
		if pause, _ := k.syncWatchdog(); pause > 0 { // a start reports the error, and the log has it
			later = time.After(pause)
		}
		select {
		case <-later:
		case <-k.guard.due:
		case <-ctx.Done():
			return nil
		}
	}
}

// CloseWatchdog is called last. It leaves the watchdog running unless all guarded runs have ended.
func (k *Keeper) CloseWatchdog() {
	// The last step disarms the device if all guarded runs have ended. Closing the device alone would leave it running.
	_, _ = k.syncWatchdog() // it logs a failure
	k.guard.turn <- struct{}{}
	defer func() { <-k.guard.turn }()
	if note := k.guard.timer.Note(); note.Actual > 0 {
		k.guard.log.Error("the service may still run on this host, so the watchdog stays armed and will reset it",
			zap.Duration("timeout", note.Actual), zap.String("hint", "start vipd again at once, so that it stops the service"))
	}
	k.guard.timer.Close()
}

// Releasing reports whether the watchdog is still armed for settings that a reload has replaced.
func (k *Keeper) Releasing() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.own.releasing) > 0
}

// syncWatchdog brings the device in line with the runs. The results say when to do so again, or 0, and why a run that
// needs a guard has none.
func (k *Keeper) syncWatchdog() (again time.Duration, err error) {
	g := k.guard
	g.turn <- struct{}{}
	defer func() { <-g.turn }()
	// The guards are placed before they are counted, or the device would be disarmed just when a run needs it.
	err = k.placeGuards()
	k.mu.Lock()
	guarded := k.own.guarded()
	groups := maps.Clone(k.groups)
	k.mu.Unlock()
	if len(guarded) == 0 {
		g.unfed = false
		failed := g.timer.Disarm()
		if failed != nil {
			k.setFailure(failed)
		}
		if g.note(cmp.Or(failed, err)) {
			again = retryInterval
		}
		return again, err
	}
	// There is one device for all groups. A single guarded run without its lease must lead to the reset, because that
	// group's successor counts on the reset.
	fed, failed := g.timer.Feed(func() bool {
		return !slices.ContainsFunc(guarded, func(r Run) bool {
			owner := groups[r.Group]
			return owner == nil || owner.daemon.Lease() == 0
		})
	})
	g.note(cmp.Or(failed, err))
	timeout := g.timer.Note().Actual
	if was := g.unfed; !fed && !was {
		g.log.Warn("this host has no lease, so the watchdog resets it unless the service stops in time", zap.Duration("timeout", timeout))
	}
	g.unfed = !fed
	if g.unfed {
		return unfedPoll, err
	}
	return min(timeout/10, time.Second), err
}

// note logs a failure once, and reports whether there is one.
func (g *watchdogGuard) note(err error) bool {
	text := hint.Text(err)
	if text != g.logged && err != nil && !errors.Is(err, errRearming) {
		g.log.Error("the watchdog fails", zap.Error(err), zap.String("hint", hint.Of(err)))
	}
	g.logged = text
	return err != nil
}

// placeGuards arms the watchdog for the groups that need it, and keeps the note up to date. The caller has the turn.
func (k *Keeper) placeGuards() error {
	g := k.guard
	needed, settings, idle := k.reviewGuards(g.timer.Note().Settings)
	var refusal error
	switch note := g.timer.Note(); {
	case len(needed) == 0 || (note.Actual > 0 && note.Settings == settings):
	// Arming with other settings stops the device for a moment, which would break the promise of the guards in force.
	case !idle:
		needed = nil
		refusal = errRearming
	default:
		if err := k.arm(settings); err != nil {
			return err
		}
	}
	timeout := g.timer.Note().Actual
	k.mu.Lock()
	runs := k.own.guarded()
	for _, group := range needed {
		if p := k.own.parts[group]; p != nil {
			r := p.claimed(group)
			r.Watchdog = timeout
			runs = append(runs, r)
		}
	}
	k.mu.Unlock()
	if len(runs) == 0 {
		return refusal
	}
	// The note is written before the runs count as guarded, so that the next process knows of each guard that the log
	// may have.
	text, _ := json.Marshal(runs) // it has nothing that could fail
	if err := g.timer.Keep(text); err != nil || len(needed) == 0 {
		return cmp.Or(err, refusal)
	}
	k.change(func(o *own) {
		for _, group := range needed {
			if p := o.parts[group]; p != nil && p.needsGuard(group) {
				p.watchdog = timeout
			}
		}
	})
	return nil
}

// arm restarts the watchdog. After a failure this host is ineligible for a while. The caller has the turn.
func (k *Keeper) arm(s watchdog.Settings) error {
	err := k.guard.timer.Disarm()
	if err == nil {
		err = k.guard.timer.Arm(s)
	}
	if err == nil {
		k.guard.log.Info("the watchdog is armed", zap.String("device", s.Device), zap.Duration("timeout", k.guard.timer.Note().Actual))
	}
	k.setFailure(err)
	return err
}

// setFailure stores the result for [Access.Obstacle].
func (k *Keeper) setFailure(err error) {
	k.mu.Lock()
	k.guard.failure = err
	k.guard.failedAt = time.Now()
	k.mu.Unlock()
	if err != nil {
		k.obstacles.Send()
	}
}

// reviewGuards releases the guards whose settings differ from those of the armed device. It returns the groups that need
// a new one, their settings, and whether no guard is in force.
func (k *Keeper) reviewGuards(armed watchdog.Settings) (needed []string, settings watchdog.Settings, idle bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	guarded := k.own.guarded()
	releasing := make(map[string]bool)
	tenures := len(k.own.tenures)
	for _, group := range slices.Sorted(maps.Keys(k.own.parts)) {
		p := k.own.parts[group]
		wanted := k.groups[group].daemon.Watchdog()
		if wanted != armed && slices.ContainsFunc(guarded, func(r Run) bool { return r.Group == group }) {
			releasing[group] = true
		}
		lacksGuard := wanted.Device != "" && p.watchdog == 0 && p.needsGuard(group)
		if wanted.Device == "" && !p.Fenced {
			delete(k.own.tenures, group) // its starts need not be on record any more
		} else if lacksGuard && (needed == nil || wanted == settings) {
			needed = append(needed, group)
			settings = wanted
		}
	}
	if !maps.Equal(releasing, k.own.releasing) || len(k.own.tenures) != tenures {
		k.own.releasing = releasing
		k.due.Send()
	}
	return needed, settings, len(guarded) == 0
}

// endReleases lifts the released guards once the log no longer has them. No write may be outstanding, since a late
// write could bring a guard back.
func (k *Keeper) endReleases() {
	latest := k.ownRecord()
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.own.releasing) > 0 && latest.Key == k.key && k.next(latest) == nil {
		k.own.liftReleased()
		k.guard.due.Send()
	}
}

// guard returns nil if the group may start its service as far as the watchdog is concerned.
func (g *Access) guard() error {
	if _, err := g.keeper.syncWatchdog(); g.daemon.Watchdog().Device == "" {
		return nil
	} else if err != nil {
		return err
	}
	g.keeper.mu.Lock()
	defer g.keeper.mu.Unlock()
	o := &g.keeper.own
	if p := o.parts[g.name]; p != nil && p.Marked && (p.watchdog == 0 || o.releasing[g.name]) {
		return errRearming
	}
	return nil
}

// Obstacle returns why this host could not arm the group's watchdog, or nil.
func (g *Access) Obstacle() error {
	k := g.keeper
	device := g.daemon.Watchdog().Device
	if device == "" {
		return nil
	}
	k.mu.Lock()
	failure := k.guard.failure
	at := k.guard.failedAt
	k.mu.Unlock()
	if failure != nil && time.Since(at) < armRetry {
		return failure
	}
	return k.guard.host.Check(device)
}

// NextObstacle returns a channel that is closed when this host next fails to arm its watchdog.
func (g *Access) NextObstacle() <-chan struct{} { return g.keeper.obstacles.Next() }
