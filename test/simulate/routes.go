package simulate

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

var errRoute = route.Failure{Err: errors.New("route default dev up0: up0 is down")}

// routesFor returns a route and a rule for each VIP.
func routesFor(addresses []vip.Address) (s route.Set) {
	for _, ip := range ips(addresses) {
		r, routeErr := route.ParseRoute("default via 10.11.12.1 src " + ip + " table 1" + ip[len(ip)-3:])
		rule, ruleErr := route.ParseRule("from " + ip + " table 1" + ip[len(ip)-3:])
		if err := errors.Join(routeErr, ruleErr); err != nil {
			panic(err)
		}
		s.Routes = append(s.Routes, r)
		s.AddRule(rule)
	}
	return s
}

// routed returns the routes of a configuration as text.
func routed(cfg vip.Config) (texts []string) {
	for _, r := range cfg.Routing.Routes {
		texts = append(texts, r.String())
	}
	return texts
}

// routeFails takes the interface of the routes down for a while, on one host or on all.
func routeFails(n *nemesis) {
	hosts, d := []*host{n.host()}, 3*n.span()+n.rng.upTo(5*time.Second)
	if n.rng.in(2) {
		hosts = n.hosts
	}
	for _, h := range hosts {
		n.timeline.add(h.name, "its routes fail for %s", d)
		h.setRoutesFail(true)
		n.later(d, func() { h.setRoutesFail(false) })
	}
}

func (h *host) setRoutesFail(fails bool) {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	h.kernel.faults.route = fails
	h.kernel.changed()
}

// inspectLastResort checks that a holder which no host can replace runs the service once it has the address,
// whatever else is wrong there. The caller holds w.mu.
func (w *world) inspectLastResort(d *vipd) {
	h, s, now := d.host, d.agent.State(), d.host.clock.now()
	due := h.kernel.isOpen(now) && h.kernel.has(now) && h.kernel.faults.route && s.Search.Alone && s.Addresses.BindErr != "" &&
		s.Move.Stage == agent.Staying && !s.Service.Restarting && !s.Orders.Paused && !s.Orders.Stopping
	w.judgeDuty(invLastResort, h, &d.lastResort, due, s.Hook.Wanted == agent.Master, 2*time.Second).
		orFail("%s has the address and no successor, and does not start the service: %s", h.name, s.Told.Reason)
}

// noteRemovals records what a change takes away from the clients of this host although its configuration and its
// grants still have it. The caller holds world.mu.
func (h *host) noteRemovals(next vip.Config) {
	k, d, now := &h.kernel, h.daemon, h.clock.now()
	if d == nil || !d.ready.Load() || !k.isOpen(now) || !k.has(now) {
		return
	}
	own := d.settings.Load()
	if !slices.Equal(k.gated, ips(own.VIP.Addresses)) && len(k.withheld) > 0 || d.agent.State().Addresses.Obstacle != "" {
		return // the grants are changing
	}
	for _, a := range ips(own.VIP.Addresses) {
		if slices.Contains(k.gated, a) && !slices.Contains(ips(next.Addresses), a) && !h.failsToMove(a) {
			k.removed = append(k.removed, a)
		}
	}
	for _, a := range own.VIP.Addresses {
		r := routesFor([]vip.Address{a}).Routes[0].String()
		if slices.Contains(k.routes, r) && !slices.Contains(routed(next), r) && !h.failsToMove(a.Prefix.Addr().String()) {
			k.removed = append(k.removed, "the route "+r)
		}
	}
}

// failsToMove reports whether the file moves a VIP to another group while the kernel refuses to change a gate.
// The VIP has to leave its old gate before that shows.
func (h *host) failsToMove(address string) bool {
	machine := cmp.Or(h.parent, h)
	l := machine.layout.Load()
	moves := l != nil && !slices.Contains(l.unusedVIPs(), address) && !slices.Contains((*l)[h.settings.Group], address)
	return h.world.exempts(exFailedMove, moves && slices.ContainsFunc(machine.parts(), func(part *host) bool { return part.refusesChange.Load() }))
}

// takeRemovals returns and forgets what [host.noteRemovals] has recorded in all groups.
func (h *host) takeRemovals() (all []string) {
	for _, part := range h.parts() {
		part.world.mu.Lock()
		all, part.kernel.removed = append(all, part.kernel.removed...), nil
		part.world.mu.Unlock()
	}
	return all
}

// inspectNeighbours checks that the neighbours keep hearing of a host that has served for a while. The caller
// holds w.mu.
func (w *world) inspectNeighbours(d *vipd) {
	h, now := d.host, d.host.clock.now()
	serves := len(d.settings.Load().VIP.Addresses) > 0 && h.kernel.isOpen(now) && h.kernel.has(now) && d.script.up &&
		d.agent.State().Answering() && !h.isUnplugged()
	heard := false
	if serves && w.announced == h {
		silence := h.kernel.silence(d.settings.Load().VIP.Addresses)
		if heard = silence <= announceInterval; silence < time.Since(d.announcing.unmet) { // all were announced between two inspections
			d.announcing.unmet = time.Time{}
		}
	}
	w.judgeDuty(invAnnounced, h, &d.announcing, serves, heard, 2*time.Second).unless(exSplitPair, w.doubled).
		unless(exBlindTakeover, w.servesBlindly(d)).
		orFail("%s serves, and the neighbours have not heard of it", h.name)
}
