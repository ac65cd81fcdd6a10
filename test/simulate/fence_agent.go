package simulate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	agents "github.com/vipd/vipd/internal/fence"
)

// With [Profile.Agent], the groups that fence have the key fencing. Each machine has a device that switches it off,
// and the agent is simulated from its standard input on.

// bmc is the fence device of a machine, and what the machine's file says about the others.
type bmc struct {
	dead   atomic.Bool
	locked atomic.Bool  // it has another password than the files
	cutOff atomic.Bool  // the machine reaches no device
	delay  atomic.Int64 // of the answer "off" to this machine, in nanoseconds
	takes  atomic.Int64 // to switch this machine off, the same

	// staysOff keeps the machine off after a fence until [world.switchFencedOn], also without [Profile.StaysOff].
	staysOff atomic.Bool

	accepted acceptedFences
	switched atomic.Int64 // [host.boots] after the last of them

	rotated  atomic.Bool            // the file has the second valid password
	mistyped atomic.Bool            // the file has a wrong one
	omitted  atomic.Pointer[string] // the file lacks the target of that host
	vacant   atomic.Pointer[string] // the target of that host is a machine that is off
}

func (b *bmc) heal() {
	b.dead.Store(false)
	b.locked.Store(false)
	b.cutOff.Store(false)
	b.delay.Store(0)
	b.takes.Store(0)
}

// reachesDevice reports whether the fence device of a machine answers h.
func (h *host) reachesDevice(of string) bool {
	own := h.machine()
	target := own.world.named(of)
	return !own.scripts.device.cutOff.Load() && !own.isUnplugged() && (target == nil || !target.scripts.device.dead.Load())
}

// vacantDevice is the address of a device whose machine is off, and no member.
const vacantDevice = "bmc-spare"

// withAgent returns p with the key fencing in most seeds, and with its faults. One host may keep its hook.
func (p Profile) withAgent(seed uint64) Profile {
	c := newRandom(seed, 44)
	if p.Agent = !c.in(4); p.Agent {
		p.KeepsHook = c.in(4)
		p.Weight["fence device fails"], p.Weight["fence password rotated"] = 3, 1
	}
	return p
}

// machine returns the host in the default group.
func (h *host) machine() *host {
	if h.parent != nil {
		return h.parent
	}
	return h
}

// useAgent replaces the fence hook in the file of h.
func (h *host) useAgent(c *config.Config) {
	own := h.machine()
	w, b := own.world, &own.scripts.device
	if !w.profile.Agent || len(c.Hooks.Fence) == 0 || w.profile.KeepsHook && own == w.hosts[0] {
		return
	}
	password := "first"
	if b.mistyped.Load() {
		password = "wrong"
	} else if b.rotated.Load() {
		password = "second"
	}
	d := &agents.Device{
		Agent: "fence_simulated", Timeout: hookTimeout, Targets: make(map[string]agents.Settings),
		Common: agents.Settings{Params: []agents.Param{{Name: "ip", Value: "bmc-default"}, {Name: "password", Value: password}}},
	}
	if w.profile.SlowDevices {
		d.AgentLimit = w.fenceHorizon
	}
	is := func(name *string, other *host) bool { return name != nil && *name == other.name }
	for _, other := range w.hosts {
		ip := "bmc-" + other.name
		if is(b.vacant.Load(), other) {
			ip = vacantDevice
		}
		if !other.settings.Node.Witness && !is(b.omitted.Load(), other) {
			d.Targets[other.name] = agents.Settings{Params: []agents.Param{{Name: "ip", Value: ip}}}
		}
	}
	c.Hooks.Fence, c.Hooks.Agent = nil, d
}

// exitStatus is the error of an agent.
type exitStatus int

func (e exitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

func (e exitStatus) ExitCode() int { return int(e) }

// runAgent does what an agent does before it switches a machine off, or reports its status. It checks that the input
// has that action, and selects the machine that the daemon means.
func (d *vipd) runAgent(ctx context.Context, e hooks.Event) error {
	w := d.host.machine().world
	input, _, err := e.Agent.Input()
	if err != nil {
		return err
	}
	params := map[string]string{"action": "reboot"}
	for line := range strings.Lines(input) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		params[name] = value
	}
	if params["ip"] == vacantDevice && e.State != fence {
		return exitStatus(2)
	}
	target := w.named(strings.TrimPrefix(params["ip"], "bmc-"))
	want := map[bool]string{true: "off", false: "status"}[e.State == fence]
	if w.judge(invFenceTarget, params["action"] == want && target != nil && target.name == e.OldHolder).
		orFail("%s wants %s for %s, and the agent does %s on %s", d.host.name, want, e.OldHolder, params["action"], params["ip"]) {
		return exitStatus(1)
	}
	if b := &target.scripts.device; !d.host.reachesDevice(target.name) {
		select {
		case <-time.After(w.random.upTo(2 * time.Second)):
		case <-ctx.Done():
		}
		return errors.Join(context.Cause(ctx), fmt.Errorf("%w: Connection timed out", exitStatus(1)))
	} else if b.locked.Load() || params["password"] == "wrong" {
		return fmt.Errorf("%w: Unable to connect/login to fencing device", exitStatus(1))
	}
	w.mu.Lock()
	off := target.off
	w.mu.Unlock()
	if own := d.host.machine(); e.State != fence && off {
		w.pairing.setUnmet(own, false)
		time.Sleep(time.Duration(own.scripts.device.delay.Load()))
		return exitStatus(2)
	}
	return nil
}

// failFenceDevice makes a device stop responding, or refuse the password.
func failFenceDevice(n *nemesis) {
	h, d := n.host(), n.span()
	fault, what := &h.scripts.device.dead, "is dead"
	if n.rng.in(2) {
		fault, what = &h.scripts.device.locked, "refuses the password"
	}
	n.timeline.add(h.name, "its fence device %s for %s", what, d)
	fault.Store(true)
	n.later(d, func() { fault.Store(false) })
}

// rotateFencePassword writes the other valid password into a host's file, and reloads.
func rotateFencePassword(n *nemesis) {
	h, rotated := n.host(), n.rng.in(2)
	n.later(0, func() { h.editFencing(func(b *bmc) { b.rotated.Store(rotated) }) })
}

// editFencing changes the key fencing in the host's file, and reloads. It reports whether that has succeeded.
func (h *host) editFencing(edit func(*bmc)) bool {
	h.shell <- struct{}{}
	defer func() { <-h.shell }()
	edit(&h.scripts.device)
	d := h.session()
	if d == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), h.world.commandTimeout())
	defer cancel()
	d.process.pass()
	err := d.reload(ctx)
	h.world.timeline.add(h.name, "operator: edits fencing, and reloads: %s", orDone(err))
	return err == nil
}

// fenceFault keeps all standbys from fencing the holder. It is one of the holder's device, or one of all files.
type fenceFault struct {
	name   string
	device func(*bmc)
	file   func(b *bmc, holder string)
}

var fenceFaults = []fenceFault{
	{name: "its device is dead", device: func(b *bmc) { b.dead.Store(true) }},
	{name: "its device has a new password", device: func(b *bmc) { b.locked.Store(true) }},
	{name: "the files have a wrong password", file: func(b *bmc, _ string) { b.mistyped.Store(true) }},
	{name: "the files lack its target", file: func(b *bmc, holder string) { b.omitted.Store(&holder) }},
	{name: "its target is a machine that is off", file: func(b *bmc, holder string) { b.vacant.Store(&holder) }},
}

// checkFenceReadiness ends some runs with a fault of the fence agents, and reports whether it has.
func (w *world) checkFenceReadiness(c *random) bool {
	if !w.profile.Agent || w.profile.KeepsHook || !w.hosts[0].settings.Fences() || c.in(2) {
		return false
	}
	w.spoilFencing(pick(c, fenceFaults), w.detect > 5*time.Second) // with a short detect, the wait costs too much
	return true
}

// spoilFencing injects a fault, after which no host may say that a failover would work. With waits, a fault of a device
// must be found without a reload. It returns what the hosts said.
func (w *world) spoilFencing(f fenceFault, waits bool) []control.Failover {
	holder := w.serving(true)
	if holder == nil || w.failed() {
		return nil
	}
	w.timeline.add(holder.host.name, "latent fault: %s", f.name)
	edit := func(b *bmc) { f.file(b, holder.host.name) }
	if f.device != nil {
		f.device(&holder.host.scripts.device)
		edit = func(*bmc) {}
	}
	if f.device != nil && waits {
		time.Sleep(agents.StatusInterval)
	} else if slices.ContainsFunc(w.hosts, func(h *host) bool { return !h.editFencing(edit) }) {
		return nil
	}
	time.Sleep(30*time.Second + 8*w.detect)
	if w.serving(true) != holder {
		return nil
	}
	said, _ := w.askReadiness()
	for _, forecast := range said {
		w.judge(invFenceReadiness, forecast.State != control.FailoverReady).
			orFail("nobody can fence %s, because %s, and a host says that a failover would work", holder.host.name, f.name)
	}
	return said
}
