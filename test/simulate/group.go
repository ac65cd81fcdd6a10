package simulate

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// A run may have named groups, which the same daemons serve. Each has a world of its own, with the same
// invariants, and with a kernel, a disk and scripts for each host. The network, the clocks and the processes
// belong to the default group's world. Its lock may be held while that of a named group is taken, never
// the reverse.

// addGroup adds the world of a named group. Its hosts have the reverse order of priorities.
func (w *world) addGroup(name string) *world {
	in := &world{
		seed: w.seed, profile: w.profile, detect: w.detect, began: w.began, random: w.random, network: w.network, ledger: newLedger(),
		timeline: &timeline{outer: w.timeline, group: name}, vips: w.vips, provider: w.provider,
		tally: w.tally, census: w.census, pairing: w.pairing,
	}
	in.profile.Relay, in.profile.Varied = false, false
	for i, h := range w.hosts {
		settings := in.settings(h.name, h.address)
		settings.VIP.Addresses = []vip.Address{{Prefix: netip.MustParsePrefix("42.159.241.127/32"), Interface: "eth0"}}
		settings.Group, settings.Preempt, settings.Node.Priority = name, true, 100+10*(len(w.hosts)-i)
		settings.Node.Witness, settings.Hooks.Fence = h.settings.Node.Witness, h.settings.Hooks.Fence
		in.hosts = append(in.hosts, h.addPart(in, settings))
	}
	w.groups = append(w.groups, in)
	w.group = w.groups[0]
	return in
}

// addPart returns a machine's host in a named group.
func (h *host) addPart(in *world, settings config.Config) *host {
	g := &host{
		world: in, name: h.name, address: h.address, clock: h.clock, disk: &disk{random: in.random, data: newData()},
		log: in.timeline.logger(h.name), settings: settings, parent: h,
	}
	h.groups = append(h.groups, g)
	h.group = h.groups[0]
	return g
}

// addWebGroup adds the group "web". One host may lack it in its file.
func (w *world) addWebGroup(c *random) {
	in := w.addGroup("web")
	if i := c.below(2 * len(w.hosts)); i < len(in.hosts) {
		in.hosts[i].settings.Node.Witness = true
	}
}

// parts returns the host in the default group and in each named group.
func (h *host) parts() []*host { return append([]*host{h}, h.groups...) }

// in returns the host in a group; "" is the default group.
func (h *host) in(group string) *host {
	parts := h.parts()
	return parts[slices.IndexFunc(parts, func(part *host) bool { return part.settings.Group == group })]
}

// session returns the running session of the host's group; nil if there is none, or it is still starting.
func (h *host) session() *vipd {
	if d := h.world.daemonOf(h); d != nil && d.ready.Load() {
		return d
	}
	return nil
}

// groupEnvironment is the [daemon.Environment] of a daemon in a named group.
type groupEnvironment struct {
	daemon *vipd
	host   *host // in the group
	part   *vipd // of the last session
}

func (d *vipd) environment(_ context.Context, settings *config.Config) (daemon.Environment, error) {
	return &groupEnvironment{daemon: d, host: d.host.in(settings.Group)}, nil
}

func (e *groupEnvironment) Equip(_ context.Context, begun bool) (cfg daemon.Config, err error) {
	if e.part, err = e.daemon.beginGroup(e.host, begun); err != nil {
		return cfg, err
	}
	return e.part.config(e.daemon.settings.Load().In(e.host.settings.Group)), nil
}

func (e *groupEnvironment) Opened(s *daemon.Session) { e.part.opened(s) }

func (e *groupEnvironment) Ended(err error) {
	w := e.host.world
	w.checkExit(e.part, err)
	w.mu.Lock()
	defer w.mu.Unlock()
	if e.host.daemon == e.part {
		e.host.daemon = nil
	}
}

func (*groupEnvironment) Close() {}

// beginGroup returns the daemon's part in the named group of h. It fails if the daemon is dead, since
// its successor may be running already, and where the real data directory would not open.
func (d *vipd) beginGroup(h *host, begun bool) (*vipd, error) {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	switch last := h.opener; {
	case d.process.dead.Load():
		return nil, errDead
	case last != nil && last.process == d.process && !last.diskClosed.Load():
		return nil, errors.New("the data directory is locked")
	case h.staysFailed.Load():
		return nil, errSocket
	case !begun && (d.host.diskFull.Load() || h.diskFull.Load()):
		return nil, errFull
	case !begun:
		h.disk.wipe()
	}
	h.kernel.drift = make(chan struct{}, 1)
	h.daemon = &vipd{host: h, process: d.process, handle: h.disk.open(d.process), socketFails: wait.NewSignal()}
	h.opener = h.daemon
	return h.daemon, nil
}

var errSocket = errors.New("the group's socket has failed")

// failGroup ends the named group of h with an error. The daemon tries to start it again every few seconds.
func (h *host) failGroup() {
	if d := h.session(); d != nil {
		h.world.timeline.add(h.name, "the group fails")
		d.socketFails.Send()
	}
}

// failAnyGroup fails the named group on a random host.
func (n *nemesis) failAnyGroup() {
	if n.group != nil {
		n.group.named(n.host().name).failGroup()
	}
}

// dies applies the death of the daemon to the named groups.
func (h *host) dies(power bool) {
	for _, g := range h.groups {
		g.world.mu.Lock()
		if g.daemon != nil {
			g.daemon.handle.crash()
			g.daemon = nil
		}
		if power {
			g.losePower()
		}
		g.world.mu.Unlock()
	}
}

// wipe empties the disk of a host, with the logs of all groups.
func (h *host) wipe() {
	for _, part := range h.parts() {
		part.disk.wipe()
	}
}

// groupFaults are the faults and commands that may concern one group only.
var groupFaults = []string{
	"slow disk", "failing disk", "hanging disk", "service unhealthy", "hook fails", "hook slow", "address refused", "unbind refused",
	"gate removed", "address removed", "transfer", "pause", "freeze", "drill", "service dies", "service does not start",
	"route fails", "primary changes", "hint followed",
}

// victim returns the nemesis of the group that a fault hits: that of a named group, or n itself.
func (n *nemesis) victim(kind string) *nemesis {
	if n.group == nil || !slices.Contains(groupFaults, kind) && unitFaults[kind] == nil && resourceFaults[kind] == nil || n.rng.in(2) {
		return n
	}
	in := n.group
	if names := n.plan.groups(); len(names) > 0 {
		in = n.hosts[0].in(names[n.rng.below(len(names))]).world
	}
	return &nemesis{world: in, rng: n.rng, healed: n.healed}
}

// checkGroupRecovery checks that the named group works again after the cluster does, and that each member of the
// cluster votes there.
func (w *world) checkGroupRecovery() {
	g := w.group
	bound := boundDetects*w.detect + boundConstant + time.Duration(len(w.hosts))*2*w.detect + w.storedBound()
	for began := time.Now(); ; time.Sleep(w.detect / 20) {
		d := g.serving(false)
		if d != nil && allVote(d.node.Status(), len(w.hosts)) {
			g.upheld(invGroupRecovers)
			break
		}
		switch {
		case w.failed():
			return
		case rejoinAll(w):
			began = time.Now()
		case time.Since(began) <= bound:
		case d == nil:
			g.judge(invGroupRecovers, false).orFail("the group has no holder %s after the cluster is whole", bound)
		default:
			g.judge(invGroupRecovers, false).orFail("not all vote in the group %s after the cluster is whole: %+v", bound, d.node.Status().Members)
		}
	}
	g.mu.Lock()
	g.totals.Recoveries++
	g.mu.Unlock()
	g.settled()
}

// allVote reports whether the members of the group are the hosts, each with its vote.
func allVote(s cluster.Status, hosts int) bool {
	return len(s.Hosts()) == hosts && !slices.ContainsFunc(s.Hosts(), func(m cluster.MemberStatus) bool { return !m.Voter })
}

// suspendGroup takes the named group out of the files of all hosts for a while, so that it becomes dormant.
func suspendGroup(n *nemesis) {
	if n.group == nil {
		return
	}
	editAll(n, func(c *config.Config) { c.Groups = nil })
	n.later(n.commandSpan(), func() { editAll(n, func(*config.Config) {}) })
}

// editAll changes the files of all hosts, and reloads the daemons.
func editAll(n *nemesis, change func(*config.Config)) {
	for _, h := range n.hosts {
		h.edit.Store(&change)
	}
	for _, d := range n.alive() {
		n.command(d, "reload, with all other hosts", d.reload, func(error) {})
	}
}

func (d *vipd) reload(ctx context.Context) error {
	_, err := d.operators.Reload(ctx, control.Reload{})
	return err
}

// restoreGroup reloads the daemon of a host with the named group back in its file.
func (h *host) restoreGroup() {
	if h.edit.Swap(nil) == nil {
		return
	}
	h.world.running.Go(func() {
		for !h.world.isOver() {
			d := h.world.daemonOf(h)
			if d != nil && d.ready.Load() && d.reload(context.Background()) == nil && !d.process.dead.Load() {
				return
			}
			time.Sleep(h.world.detect / 10)
		}
	})
}
