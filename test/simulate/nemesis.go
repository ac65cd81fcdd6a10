package simulate

import (
	"maps"
	"math"
	"slices"
	"time"
)

// nemesis draws the faults of a run from its seed, and heals them.
type nemesis struct {
	*world
	seed    uint64
	begun   uint64
	rng     *random // for the present fault: its numbers do not depend on earlier faults
	healed  chan struct{}
	kinds   []string // each kind as often as its weight
	changed int      // changes of membership in this round
	rotated bool     // a rotation has begun in this round, so the members would refuse a backup of this moment
}

// The faults. Each fault begins at once. It ends by itself within some detect times, or at the end
// of the round.
var faults = map[string]func(*nemesis){
	"partition":                 (*nemesis).partition,
	"all apart":                 (*nemesis).isolateAll,
	"one-way cut":               (*nemesis).oneWay,
	"bridge":                    (*nemesis).bridge,
	"silence":                   (*nemesis).silence,
	"brief carrier loss":        (*nemesis).briefCarrierLoss,
	"flapping link":             (*nemesis).flap,
	"shifting majority":         (*nemesis).shift,
	"slow link":                 (*nemesis).slowLink,
	"loss":                      (*nemesis).lossy,
	"connections reset":         (*nemesis).resetConnections,
	"process killed":            (*nemesis).kill,
	"power lost":                (*nemesis).powerLoss,
	"all lose their power":      (*nemesis).blackout,
	"stopped in good order":     (*nemesis).stopService,
	"disk wiped":                (*nemesis).wipe,
	"process stopped":           (*nemesis).stopProcess,
	"goroutines held up":        (*nemesis).stallGoroutines,
	"slow disk":                 (*nemesis).slowDisk,
	"failing disk":              (*nemesis).failingDisk,
	"hanging disk":              (*nemesis).hangingDisk,
	"service unhealthy":         (*nemesis).failCheck,
	"group fails":               (*nemesis).failAnyGroup,
	"full disk":                 fillDisk,
	"route fails":               routeFails,
	"primary changes":           changePrimary,
	"service dies":              serviceDies,
	"service does not start":    serviceBreaks,
	"hook fails":                (*nemesis).failingHook,
	"hook slow":                 (*nemesis).slowHook,
	"address refused":           (*nemesis).refuseBind,
	"unbind refused":            (*nemesis).refuseUnbind,
	"gate removed":              (*nemesis).removeGate,
	"address removed":           (*nemesis).removeAddress,
	"transfer":                  (*nemesis).transfer,
	"leave":                     (*nemesis).leave,
	"remove":                    (*nemesis).remove,
	"pause":                     (*nemesis).pause,
	"service stopped":           (*nemesis).stopEverywhere,
	"host unmanaged":            (*nemesis).unmanage,
	"freeze":                    (*nemesis).freeze,
	"drill":                     (*nemesis).drill,
	"restart":                   restartDaemon,
	"rotate":                    (*nemesis).rotate,
	"reload":                    (*nemesis).reload,
	"group in no file":          suspendGroup,
	"weighted check fails":      (*nemesis).failWeightedCheck,
	"prepare hook":              (*nemesis).injectPrepareFault,
	"fence hook":                (*nemesis).injectFenceFault,
	"fence device fails":        failFenceDevice,
	"fence device slow":         slowDownDevice,
	"fence password rotated":    rotateFencePassword,
	"fence devices unreachable": cutOffFromDevices,
	"host dies with its device": dieWithDevice,
	"fenced host repaired":      (*nemesis).repairFenced,
	"watchdog timeout changed":  changeWatchdog,
	"watchdog unusable":         spoilWatchdog,
	"frozen and killed":         freezeAndKill,
	"hint followed":             followHint,
	"failed item confirmed":     confirmFailedItem,
	"hooks removed":             removeHooks,
	"stray tunnel packets":      (*nemesis).inject,
	"store away":                storeAway,
	"store slow":                storeSlow,
	"object deleted":            deleteObject,
	"holder comes back":         stageComeback,
	"holder cut off twice":      stageSecondCut,
	"take-over call is late":    stageLateTakeOverCall,
	"founder reboots alone":     stageLoneFounder,
	"holder fades":              isolateGradually,
	"object set back":           rollBackObject,
	"cloud late":                cloudFault(callsLate),
	"cloud loses":               cloudFault(callsLost),
	"cloud throttles":           cloudFault(callsThrottled),
	"cloud away":                cloudFault(callsFail),
	"cloud refuses":             cloudFault(callsRefused),
	"cloud stolen":              stealAddresses,
	"change detect":             changeDetect,
	"detect too short":          detectTooShort,
	"change of detect missed":   missDetectChange,
	"restored":                  restoreHosts,
	"restored without witness":  restoreWithoutWitness,
	"rolled back":               rollBack,
	"rival":                     rivalServes,
	"recover":                   loseMajority,
	"add group":                 reconfigure(layout.addGroup),
	"remove group":              reconfigure(layout.removeGroup),
	"rename group":              reconfigure(layout.renameGroup),
	"move address":              reconfigure(layout.moveAddress),
	"add address":               reconfigure(layout.addAddress),
	"remove address":            reconfigure(layout.removeAddress),
	"failing reload":            failingReload,
	"add witness":               addWitness,
	"remove witness":            removeWitness,
	"replace host":              replaceHost,
	"cable pulled":              pullCable,
	"network split":             splitNetwork,
	"firewall closed":           closeOneFirewall,
	"gateway silent":            silenceGateway,
	"peer confirmed":            confirmPeer,
	"mode changed":              changeMode,
}

func newNemesis(w *world, seed uint64) *nemesis {
	n := &nemesis{world: w, seed: seed}
	for _, kind := range slices.Sorted(maps.Keys(w.profile.Weight)) {
		for range w.profile.Weight[kind] {
			n.kinds = append(n.kinds, kind)
		}
	}
	return n
}

// round injects faults for a while, and then heals them all.
func (n *nemesis) round() {
	n.healed, n.changed = make(chan struct{}), 0
	n.rotated = false
	n.mu.Lock()
	n.thawing = false
	n.mu.Unlock()
	for end := time.Now().Add(n.times(n.profile.Faults)); time.Now().Before(end) && !n.failed(); {
		n.rng = newRandom(n.seed, 1000+n.begun)
		n.begun++
		time.Sleep(n.times(-n.profile.Every * math.Log(1-n.rng.unit())))
		kind := n.kinds[n.rng.below(len(n.kinds))]
		n.mu.Lock()
		n.totals.Faults++
		n.mu.Unlock()
		fault, known := faults[kind]
		if !known {
			fault, known = unitFaults[kind]
		}
		if !known {
			fault = resourceFaults[kind]
		}
		fault(n.victim(kind))
		n.restartAtTimes()
	}
	n.timeline.add("nemesis", "repairs all")
	close(n.healed)
	n.heal()
}

// heal ends the faults that have not ended by themselves.
func (n *nemesis) heal() {
	if n.profile.Groups {
		n.group.resumeAll()
	}
	for _, h := range n.hosts {
		h.heal()
		n.mu.Lock()
		h.down, h.retired = false, false
		if h.daemon != nil {
			h.daemon.process.stalls.Store(0)
			h.daemon.process.resume()
		}
		n.mu.Unlock()
		h.boot()
		h.restoreGroup()
		h.restoreHooks()
	}
	n.repairCables()
	n.network.heal()
	n.store.heal()
	n.provider.set("", n.hosts...)
	n.resumeAll()
}

// heal makes the disk, the service, the scripts and the kernel of a host healthy.
func (h *host) heal() {
	h.disk.set(diskFaults{})
	h.diskFull.Store(false)
	h.staysFailed.Store(false)
	h.replica.Store(false)
	h.unhealthy.Store(false)
	h.weightedFails.Store(false)
	h.scripts.heal()
	h.dog.SetFault(nil)
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	h.kernel.faults = kernelFaults{}
	h.repairUnits()
	h.service.broken, h.service.dead = false, time.Time{}
	for _, g := range h.groups {
		g.heal()
	}
}

func (n *nemesis) times(x float64) time.Duration { return time.Duration(x * float64(n.detect)) }

// span draws how long a fault lasts: from 0.05 to 6 times detect.
func (n *nemesis) span() time.Duration { return n.rng.between(n.times(0.05), n.times(6)) }

// host draws a host. The holder is drawn more often than the others.
func (n *nemesis) host() *host {
	if d := n.serving(false); d != nil && n.rng.in(3) {
		return d.host
	}
	return n.hosts[n.rng.below(len(n.hosts))]
}

// others returns all hosts but one, in random order.
func (n *nemesis) others(not *host) []*host {
	hosts := slices.DeleteFunc(slices.Clone(n.hosts), func(h *host) bool { return h == not })
	for i := range hosts {
		j := i + n.rng.below(len(hosts)-i)
		hosts[i], hosts[j] = hosts[j], hosts[i]
	}
	return hosts
}

// later undoes a fault after d. At the end of the round heal does that instead.
func (n *nemesis) later(d time.Duration, undo func()) {
	healed := n.healed
	n.running.Go(func() {
		select {
		case <-time.After(d):
			undo()
		case <-healed:
		}
	})
}

// --- crashes ---

// crash kills a daemon, and starts the daemon again later.
func (n *nemesis) crash(h *host, how string, power bool, between func()) {
	d := n.rng.between(n.times(0.02), n.times(4))
	n.mu.Lock()
	h.down = true
	n.mu.Unlock()
	if x := n.daemonOf(h); x != nil {
		x.kill(how, power)
	}
	between()
	n.later(d, func() {
		n.timeline.add(h.name, "starts again")
		n.mu.Lock()
		h.down = false
		n.mu.Unlock()
		h.boot()
	})
}

func (n *nemesis) kill() { n.crash(n.host(), "is killed", false, func() {}) }

func (n *nemesis) powerLoss() { n.crash(n.host(), "loses its power", true, func() {}) }

// blackout cuts the power of all hosts at once. When the hosts are back, their services are unhealthy,
// while the record of the cluster still says that all hosts are healthy.
func (n *nemesis) blackout() {
	for _, h := range n.hosts {
		h.unhealthy.Store(true)
		n.crash(h, "loses its power, as all do, and comes back unhealthy", true, func() {})
	}
	n.later(n.times(10), func() {
		for _, h := range n.hosts {
			h.unhealthy.Store(false)
		}
	})
}

// mayChange limits how many members are removed or wiped in a round, so that a majority keeps its
// memory.
func (n *nemesis) mayChange() bool {
	n.changed++
	return n.changed <= max(1, (len(n.hosts)-1)/2)
}

func (n *nemesis) wipe() {
	if n.mayChange() {
		h := n.host()
		n.mu.Lock()
		busy := h.changing
		n.mu.Unlock()
		if !busy {
			n.crash(h, "loses its disk", true, h.wipe)
		}
	}
}

func (n *nemesis) stopService() {
	h, d := n.host(), n.span()
	x := n.daemonOf(h)
	if x == nil || !x.ready.Load() {
		return
	}
	n.timeline.add(h.name, "is told to stop, for %s", d)
	n.mu.Lock()
	h.down, x.stopping = true, true
	n.mu.Unlock()
	n.running.Go(func() { x.session.Stop() })
	if n.profile.Varied {
		n.repeatStop(x)
	}
	n.later(d, func() {
		n.mu.Lock()
		h.down = false
		n.mu.Unlock()
		h.boot()
	})
}

// --- pauses ---

func (n *nemesis) stopProcess() {
	h, d := n.host(), n.rng.between(n.times(0.05), n.times(3))
	x := n.daemonOf(h)
	if x == nil {
		return
	}
	n.timeline.add(h.name, "SIGSTOP for %s", d)
	n.mu.Lock()
	h.disturb(d)
	n.mu.Unlock()
	x.process.stop()
	n.later(d, func() {
		n.timeline.add(h.name, "SIGCONT")
		n.mu.Lock()
		h.disturb(0)
		n.mu.Unlock()
		x.process.resume()
	})
}

func (n *nemesis) stallGoroutines() {
	h, d, count, span := n.host(), n.rng.between(n.times(0.01), n.longestStall()), 1+n.rng.below(30), n.span()
	x := n.daemonOf(h)
	if x == nil {
		return
	}
	n.timeline.add(h.name, "%d goroutines will be held up for up to %s", count, d)
	n.mu.Lock()
	h.disturb(min(time.Duration(count)*d, span+d))
	n.mu.Unlock()
	x.process.maxStall.Store(int64(d))
	x.process.stalls.Store(int32(count))
	n.later(span, func() { x.process.stalls.Store(0) })
}

// --- disk ---

func (n *nemesis) injectDiskFault(f diskFaults, what string) {
	h, d := n.host(), n.span()
	n.timeline.add(h.name, "disk %s for %s", what, d)
	h.disk.set(f)
	n.later(d, func() { h.disk.set(diskFaults{}) })
}

func (n *nemesis) slowDisk() {
	n.injectDiskFault(diskFaults{delay: n.rng.between(n.times(0.02), n.times(1))}, "is slow")
}

func (n *nemesis) failingDisk() { n.injectDiskFault(diskFaults{fails: 1 + n.rng.below(4)}, "fails") }

func (n *nemesis) hangingDisk() {
	n.injectDiskFault(diskFaults{hang: make(chan struct{})}, "hangs")
}

// --- health, hooks, kernel ---

func (n *nemesis) failCheck() {
	h, d := n.host(), n.span()
	n.timeline.add(h.name, "service unhealthy for %s", d)
	h.unhealthy.Store(true)
	n.later(d, func() { h.unhealthy.Store(false) })
}

func (n *nemesis) failingHook() {
	h, d := n.host(), n.span()
	n.timeline.add(h.name, "hooks fail for %s", d)
	h.scripts.notify.fails.Store(true)
	n.later(d, func() { h.scripts.notify.fails.Store(false) })
}

func (n *nemesis) slowHook() {
	h, d := n.host(), n.span()
	slow := n.rng.between(n.times(0.1), n.times(3))
	n.timeline.add(h.name, "hooks take up to %s for %s", slow, d)
	h.scripts.notify.slow.Store(int64(slow))
	n.later(d, func() { h.scripts.notify.slow.Store(0) })
}

func (n *nemesis) refuse(what string, f func(*kernelFaults, bool)) {
	h, d := n.host(), n.span()
	n.timeline.add(h.name, "%s is refused for %s", what, d)
	set := func(on bool) {
		n.mu.Lock()
		defer n.mu.Unlock()
		f(&h.kernel.faults, on)
		h.disturb(0)
		if on {
			h.disturb(d)
		}
	}
	set(true)
	n.later(d, func() { set(false) })
}

func (n *nemesis) refuseBind() { n.refuse("bind", func(f *kernelFaults, on bool) { f.bind = on }) }

func (n *nemesis) refuseUnbind() {
	n.refuse("unbind", func(f *kernelFaults, on bool) { f.unbind = on })
}

// removeGate removes the filter, as `tc filter del` by an operator does.
func (n *nemesis) removeGate() {
	h := n.host()
	n.timeline.add(h.name, "the filter of the gate is removed by hand")
	n.mu.Lock()
	defer n.mu.Unlock()
	h.kernel.disarm(h.clock.now())
	h.kernel.changed()
}

func (n *nemesis) removeAddress() {
	h := n.host()
	n.timeline.add(h.name, "the address is removed by hand")
	n.mu.Lock()
	defer n.mu.Unlock()
	h.kernel.bound = false
	h.kernel.changed()
}
