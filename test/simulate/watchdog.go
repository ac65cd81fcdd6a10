package simulate

import (
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/fence/watchdog/watchdogtest"
)

// With [Profile.Watchdog], all groups have the key fencing.watchdog, and each machine has a kernel with that device.

// dog is the watchdog of a machine, and what its file says.
type dog struct {
	watchdogtest.Kernel
	timeout atomic.Int64 // in nanoseconds
}

// Watchdogs returns a profile for fencing by watchdog. Most seeds have nothing else.
func Watchdogs(seed uint64) Profile {
	c, p := newRandom(seed, 48), Fencing(seed)
	if p.Watchdog, p.FencesLater, p.OnlyWatchdog, p.Relay = true, false, !c.in(3), c.in(3); p.OnlyWatchdog {
		p.Agent, p.KeepsHook = false, false
	}
	maps.Copy(p.Weight, map[string]int{"watchdog timeout changed": 3, "watchdog unusable": 1, "frozen and killed": 3, "restart": 2})
	if c.in(4) {
		p.Nodes, p.Stored, p.StaysOff, p.Groups = 2, true, false, false
		delete(p.Weight, "bridge")
		maps.Copy(p.Weight, map[string]int{"store away": 2, "store slow": 2})
	}
	return p
}

// The timeouts in the files. The drivers round them up to at most the longest.
const shortestWatchdog, longestWatchdog = 3 * time.Second, 24 * time.Second

func (h *host) addWatchdog() {
	c := newRandom(h.world.seed, 49+uint64(h.name[len(h.name)-1]))
	h.dog.Step, h.dog.Rate, h.dog.Reset = pick(c, []time.Duration{0, 0, 4 * time.Second}), h.clock.rate, h.reset
	h.dog.timeout.Store(int64(c.between(shortestWatchdog, longestWatchdog).Truncate(time.Second)))
}

// useWatchdog adds the key to the file of h.
func (h *host) useWatchdog(c *config.Config) {
	if own := h.machine(); own.world.profile.Watchdog && !c.Node.Witness {
		c.Watchdog = watchdog.Settings{Device: "/dev/watchdog", Timeout: time.Duration(own.dog.timeout.Load())}
		if own.world.profile.OnlyWatchdog {
			c.Hooks.Fence = nil
		}
	}
}

// reset is called when the watchdog of a machine expires. A daemon that works must have prevented that if it has the
// leases, or has stopped everything.
func (h *host) reset() {
	w := h.world
	w.mu.Lock()
	over, stalled, unfed := w.over, h.isStalled(), h.daemon == nil || time.Since(h.daemon.process.began) < time.Second
	w.totals.Resets++
	w.mu.Unlock()
	if over {
		return
	}
	needed := slices.ContainsFunc(h.parts(), func(part *host) bool {
		d := part.session()
		if d == nil {
			return true
		}
		s := d.agent.State()
		part.world.mu.Lock()
		defer part.world.mu.Unlock()
		leased := part.kernel.isOpen(part.clock.now()) && time.Since(part.kernel.opened) > time.Second
		return (s.MayRun() || s.Hook.Running || d.script.failed) && !leased
	})
	w.judge(invNoNeedlessReset, needed).unless(exNoFeeder, unfed).unless(exStalled, stalled).
		orFail("the watchdog resets %s, which has its leases or has stopped everything", h.name)
	w.powerCycle(h, "is reset by its watchdog")
}

// checkArmed is called when a service or an item starts. The caller holds world.mu.
func (w *world) checkArmed(h *host) {
	if own := h.machine(); own.world.profile.Watchdog {
		timeout, _ := own.dog.State()
		w.judgeLocked(invArmedFirst, timeout > 0).orFail("%s starts the service, and its watchdog is not armed", h.name)
	}
}

// changeWatchdog writes another timeout into a host's file, and reloads.
func changeWatchdog(n *nemesis) {
	h, timeout := n.host(), n.rng.between(shortestWatchdog, longestWatchdog).Truncate(time.Second)
	n.later(0, func() { h.editFencing(func(*bmc) { h.dog.timeout.Store(int64(timeout)) }) })
}

// spoilWatchdog keeps a host from arming its watchdog.
func spoilWatchdog(n *nemesis) {
	h, d := n.host(), n.span()
	n.timeline.add(h.name, "another program has its watchdog for %s", d)
	h.dog.SetFault(errors.New("another program uses the watchdog"))
	n.later(d, func() { h.dog.SetFault(nil) }) // or else at the end of the round
}

// freezeAndKill kills a frozen daemon just before its watchdog expires, which feeds that once more. No new one starts in time.
func freezeAndKill(n *nemesis) {
	h := n.host()
	timeout, _ := h.dog.State()
	d := n.daemonOf(h)
	if d == nil || timeout == 0 {
		return
	}
	n.timeline.add(h.name, "is frozen until it is killed")
	n.mu.Lock()
	h.down = true
	h.disturb(timeout)
	n.mu.Unlock()
	d.process.stop()
	n.later(timeout*8/10, func() { d.kill("is killed", false) })
	n.later(2*timeout, func() {
		n.mu.Lock()
		h.down = false
		n.mu.Unlock()
		h.boot()
	})
}
