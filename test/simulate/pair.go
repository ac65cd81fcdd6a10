package simulate

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
)

// Pairs returns a profile for two hosts with a casting vote. The seed chooses the mode.
func Pairs(seed uint64) Profile {
	c := newRandom(seed, 3)
	p := Profile{
		Nodes: 2, Pair: pair.Modes()[seed%3], Restarts: true, Rounds: 4, Faults: 40, Every: 0.7 + 2*c.unit(),
		Detect: c.between(2*time.Second, time.Minute).Round(time.Millisecond),
		Groups: c.in(2), Relay: c.in(2), Monitored: c.in(3), Optional: c.in(2),
		Weight: map[string]int{
			"partition": 5, "one-way cut": 2, "flapping link": 1, "slow link": 2, "loss": 1,
			"connections reset": 2, "gateway silent": 1, "firewall closed": 2,
			"process killed": 4, "power lost": 4, "all lose their power": 1, "stopped in good order": 4,
			"process stopped": 4, "goroutines held up": 3,
			"slow disk": 2, "failing disk": 1, "hanging disk": 1, "service unhealthy": 3, "hook slow": 1,
			"transfer": 6, "pause": 2, "freeze": 2, "reload": 2, "restart": 2, "rotate": 1,
			"hint followed": 2, "peer confirmed": 3, "mode changed": 1,
		},
	}
	p.ClockLead = []time.Duration{0, time.Hour, 0, -time.Hour}[seed%4]
	p.Unchosen = p.Pair == pair.Default && seed%5 < 2
	p.Spread = p.Groups && c.in(2)
	if !c.in(3) { // without them, the mode available has no excuse for two holders
		maps.Copy(p.Weight, map[string]int{"cable pulled": 3, "network split": 4})
	}
	if c.in(4) {
		maps.Copy(p.Weight, map[string]int{"restored": 2, "rolled back": 1})
	}
	if c.in(4) {
		maps.Copy(p.Weight, map[string]int{"leave": 1, "replace host": 1})
	}
	if p.Monitored {
		p.Weight["service dies"] = 2
	}
	if c.in(2) {
		p = p.withUnits("unit dies", "unit hangs", "unit is full")
		p.Liveness = true
	}
	if p.Pair == pair.Fence || p.Pair == pair.Confirm && c.in(2) {
		p.Fenced, p.Agent = true, true
		maps.Copy(p.Weight, map[string]int{"fence device fails": 2, "fence devices unreachable": 1, "host dies with its device": 1})
		if seed%2 == 1 {
			p = p.withSlowDevices()
		}
	}
	if c.in(5) {
		return p.withRegrouping()
	}
	if p.Exclusive = p.Pair == pair.Available && c.in(2); p.Exclusive {
		p.Weight["primary changes"] = 4
	}
	return p
}

// withRegrouping returns a pair whose operator changes the groups, in place of the procedures.
func (p Profile) withRegrouping() Profile {
	p.Operated, p.Groups, p.Optional, p.Relay, p.Monitored, p.Rounds = true, false, false, false, false, 3
	for _, kind := range []string{"restored", "rolled back", "freeze", "reload", "service dies", "failing disk", "hanging disk"} {
		delete(p.Weight, kind)
	}
	maps.Copy(p.Weight, map[string]int{"add group": 3, "remove group": 2, "rename group": 3, "move address": 3, "failing reload": 3})
	return p
}

// pairing is what the world knows of a pair, for all groups. It never asks a daemon.
type pairing struct {
	stored atomic.Bool // the operator wants a witness in a store in its place

	mu        sync.Mutex // taken last
	mode      pair.Mode  // that the operator wants; empty once the pair has a real third vote
	available bool       // a host may be in that mode
	split     bool       // in that mode, the hosts were apart and have not been together for long since

	unmet map[*host]bool // since its daemon was started, the host has had no way to meet its peer or to take over
}

func newPairing(mode pair.Mode) *pairing {
	return &pairing{mode: mode, available: mode == pair.Available, unmet: make(map[*host]bool)}
}

// wanted returns the mode that the operator wants; "" if the hosts shall be no pair.
func (p *pairing) wanted() pair.Mode {
	if p == nil {
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mode
}

func (p *pairing) want(mode pair.Mode) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mode, p.available = mode, p.available || mode == pair.Available
}

// settle records that all hosts have the mode that the operator wants.
func (p *pairing) settle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.available = p.mode == pair.Available
}

// varyPair draws the optional settings, except those that decide which modes are allowed.
func (w *world) varyPair(c *random) {
	fences := w.hosts[0].settings.Hooks.Fence
	w.vary(c)
	for _, h := range w.hosts {
		h.settings.Hooks.Fence, h.settings.Hooks.IgnoreFailure = fences, false
	}
}

// peer returns the other machine of a pair.
func (h *host) peer() *host {
	hosts := h.machine().world.hosts
	if h.machine() == hosts[0] {
		return hosts[1]
	}
	return hosts[0]
}

// pairMode returns the mode that the daemon's members name; "" if they are no pair.
func (d *vipd) pairMode() pair.Mode {
	members := d.node.Status().Members
	if i := slices.IndexFunc(members, func(m cluster.MemberStatus) bool { return pair.IsVoter(m.ID) && m.Voter }); i >= 0 {
		return pair.ModeOf(members[i].ID)
	}
	return ""
}

func (d *vipd) setMode(ctx context.Context, mode pair.Mode) error {
	return d.operators.AddWitness(ctx, control.WitnessPlace{URL: mode.URL()})
}

// ensureMode gives the cluster the mode that the operator wants, and reports whether it had that already.
func (w *world) ensureMode(d *vipd) (had bool, err error) {
	mode := w.pairing.wanted()
	if mode == "" || d.pairMode() == mode {
		return true, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	err = d.setMode(ctx, mode)
	w.timeline.add(d.host.name, "operator: set the mode %s: %s", mode, orDone(err))
	return false, err
}

// checkDefaultPair joins the second host without choosing a mode, and reports whether the two have become a pair.
func (w *world) checkDefaultPair() bool {
	first := w.hosts[0].session()
	w.await(w.hosts[1].session)
	err := w.join(w.hosts[1], first)
	isPair := err == nil && w.waitUntil(func() bool { return first.pairMode() == pair.Confirm })
	return !w.judge(invTwoHostsPair, isPair).orFail("after the join (%s), the mode is %q", orDone(err), first.pairMode())
}

// otherMode returns the second mode that the files allow.
func (w *world) otherMode() pair.Mode {
	switch {
	case w.pairing.wanted() != pair.Confirm:
		return pair.Confirm
	case w.profile.Fenced:
		return pair.Fence
	}
	return pair.Available
}

// changeMode asks for the other mode during faults. The end of the round completes the change.
func changeMode(n *nemesis) {
	d, mode := n.anyAlive(), n.otherMode()
	if d == nil || n.pairing.wanted() == "" {
		return
	}
	n.pairing.want(mode)
	n.recable(func(*cabling) {}) // a split that has begun already counts
	n.command(d, "set the mode "+string(mode), func(ctx context.Context) error { return d.setMode(ctx, mode) }, n.countChange)
}

// confirmPeer makes a confirmation true, and gives it without a hint. Without fencing, the end of the daemon is enough.
func confirmPeer(n *nemesis) {
	d, onlyDaemon := n.anyAlive(), !n.profile.Fenced && n.rng.in(2)
	if d == nil || n.pairing.wanted() == "" {
		return
	}
	peer, wait := d.host.peer(), n.rng.upTo(n.times(2))
	n.running.Go(func() {
		defer peer.attend()()
		if x := n.daemonOf(peer); !onlyDaemon {
			peer.cutPower("is switched off by an operator")
		} else if x != nil {
			x.kill("is killed by an operator", false)
		}
		time.Sleep(wait)
		d.confirm(peer)
	})
}

// attend keeps the daemon of a machine from starting, until the result is called.
func (h *host) attend() (leave func()) {
	w := h.world
	w.mu.Lock()
	defer w.mu.Unlock()
	h.attended++
	return func() {
		w.mu.Lock()
		h.attended--
		w.mu.Unlock()
		h.boot()
	}
}
