package simulate

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
)

// Probes finds a disk that hangs.
func (p platform) Probes(cfg *config.Config) []hostreport.Probe {
	return []hostreport.Probe{{
		Overdue: []hostreport.Problem{{Diagnostic: diag.DataDirUnwritable(cfg.Node.Name, "/data", "a write hangs"), Effect: hostreport.NoVote}},
		Run: func(ctx context.Context) []hostreport.Problem {
			p.host.disk.mu.Lock()
			hang := p.host.disk.faults.hang
			p.host.disk.mu.Unlock()
			if hang != nil {
				select {
				case <-hang:
				case <-ctx.Done():
				}
			}
			return nil
		},
	}}
}

// OwnSubnet is true unless the host is behind a router.
func (p platform) OwnSubnet(vip.Address, func(netip.Addr) bool) bool {
	return !p.host.offSegment.Load()
}

// DialService is not called, since nobody runs vipd doctor.
func (platform) DialService(context.Context, string) (net.Conn, error) {
	return nil, errors.ErrUnsupported
}

// latentFault is a fault of a standby that leaves the holder alone.
type latentFault struct {
	name     string
	spoils   bool // clients are not served properly if that host takes over
	silences bool // the host misses heartbeats, at least for a while
	inject   func(w *world, h *host, others []*host)
}

var latentFaults = []latentFault{
	{"is cut off from the other standbys and the store", false, false, func(w *world, h *host, others []*host) {
		for _, o := range others {
			w.network.change(h.address, o.address, func(l *link) { l.cut = true })
			w.network.change(o.address, h.address, func(l *link) { l.cut = true })
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.store.cutOffHosts[h] = true
	}},
	{"is off", true, true, func(_ *world, h *host, _ []*host) { h.powerOffForGood() }},
	{"fails its check", true, false, func(_ *world, h *host, _ []*host) { h.unhealthy.Store(true) }},
	{"has a disk that hangs", true, true, func(_ *world, h *host, _ []*host) { h.disk.set(diskFaults{hang: make(chan struct{})}) }},
	{"cannot add its routes", true, false, func(w *world, h *host, _ []*host) {
		w.mu.Lock()
		defer w.mu.Unlock()
		h.kernel.faults.route = true
		h.kernel.changed()
	}},
	{"is in another subnet", true, true, func(_ *world, h *host, _ []*host) {
		h.offSegment.Store(true)
		h.restart()
	}},
}

// serviceFaults break the service of a standby and leave its vote alone. [host.mendService] ends them.
var serviceFaults = []latentFault{
	{"has a dead service, and a check with a weight", true, false, func(_ *world, h *host, _ []*host) {
		h.weightedFails.Store(true)
	}},
	{"has a dead service, and a check without", true, false, func(_ *world, h *host, _ []*host) {
		h.unhealthy.Store(true)
	}},
	{"has a masked unit", true, false, func(_ *world, h *host, _ []*host) {
		h.units.systemd.Mask(h.unitNames()[1], true)
	}},
}

// drawServiceFault returns one of the serviceFaults that the profile can have.
func (w *world) drawServiceFault(c *random) *latentFault {
	if w.profile.Units {
		return &serviceFaults[c.below(len(serviceFaults))]
	}
	return &serviceFaults[c.below(len(serviceFaults)-1)]
}

func (h *host) mendService() {
	h.weightedFails.Store(false)
	h.unhealthy.Store(false)
	h.units.systemd.Mask(h.unitNames()[1], false)
}

func (h *host) powerOffForGood() {
	h.world.mu.Lock()
	h.down, h.retired = true, true
	h.world.mu.Unlock()
	h.cutPower("loses its power for good")
}

// checkReadiness ends a run: some standbys get a latent fault, and then the holder fails.
func (w *world) checkReadiness(c *random) {
	var faults []*latentFault
	for range w.hosts[1:] {
		f := &latentFaults[c.below(len(latentFaults))]
		if c.in(2) || w.exempts(exDistantStandby, f == &latentFaults[len(latentFaults)-1] && w.profile.Far > 0) {
			f = nil
		}
		if c.in(5) {
			f = w.drawServiceFault(c)
		}
		faults = append(faults, f)
	}
	w.failOverWith(faults...)
}

// failOverWith gives each standby the fault at its index, if any, and then cuts the holder's power. A successor must
// serve if any host said that a failover would work, and none may if any said that it would not. It returns what the
// hosts said.
func (w *world) failOverWith(faults ...*latentFault) (said []control.Failover) {
	holder := w.serving(true)
	if holder == nil || w.failed() {
		return nil
	}
	standbys := slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h == holder.host })
	// An earlier step may have left a weighted check failing.
	spoiled := slices.DeleteFunc(slices.Clone(standbys), func(h *host) bool { return !h.weightedFails.Load() })
	votes, silent := len(w.hosts), 0
	if w.profile.Stored {
		votes++
	}
	for i, f := range faults {
		if h := standbys[i]; f != nil {
			w.timeline.add(h.name, "latent fault: %s", f.name)
			if f.inject(w, h, slices.Delete(slices.Clone(standbys), i, i+1)); f.spoils {
				spoiled = append(spoiled, h)
			}
			if f.silences {
				silent++
			}
		}
	}
	time.Sleep(time.Minute + 16*w.detect)
	now := w.serving(true)
	preempted := now != nil && now.host.outranks(holder.host)
	if slices.ContainsFunc(faults, func(f *latentFault) bool { return f != nil }) {
		w.judge(invLatentFaultStays, now == holder).unless(exPreemptionDue, preempted).unless(exNoQuorum, 2*silent >= votes).
			orFail("%s served, and after a fault of a standby %s does", name(holder), name(now))
	}
	if now != holder {
		return nil
	}
	said, waiting := w.askReadiness()
	holder.host.powerOffForGood()
	outcome := w.awaitSuccessor(time.Now(), spoiled, w.recoveryTime()+holder.host.settings.Grace)
	w.judgeForecasts(said, outcome, waiting)
	for _, f := range said {
		if f.State == control.FailoverNotReady {
			w.judge(invNotReadyIsTrue, outcome.server == "").unless(exBackoffEnds, waiting).
				orFail("a host said %q; then the holder failed, and %s served", f.Text(), outcome.server)
		}
	}
	return said
}

// succession is what has followed the failure of the holder.
type succession struct {
	spoiled []*host // their service was broken
	first   string  // the host whose gate has opened first; empty if none has
	server  string  // the first host to serve with a working service; empty if none has
}

// awaitSuccessor waits for a successor of the holder, which was lost at that time.
func (w *world) awaitSuccessor(lost time.Time, spoiled []*host, limit time.Duration) succession {
	s := succession{spoiled: spoiled}
	for end := time.Now().Add(limit); s.server == "" && time.Now().Before(end); {
		time.Sleep(w.detect / 4)
		if d := w.serving(true); d != nil && !slices.Contains(spoiled, d.host) {
			s.server = d.host.name
		}
	}
	s.first = w.firstOpenSince(lost)
	return s
}

// judgeForecasts checks that the successor that a host has named as ready has served. waiting reports a back-off.
func (w *world) judgeForecasts(said []control.Failover, s succession, waiting bool) {
	for _, f := range said {
		if f.State != control.FailoverReady {
			continue
		}
		broken := slices.Contains(s.spoiled, w.named(f.Successor))
		w.judge(invReadyIsTrue, s.server != "" && !broken).
			orFail("a host said %q, of a broken host: %t; then the holder failed, and %q served", f.Text(), broken, s.server)
		w.judge(invSuccessorIsTrue, s.first == f.Successor && s.server == f.Successor).
			unless(exSlowLink, !w.isNear()).unless(exBackoffEnds, waiting).
			orFail("a host said %q; then the holder failed, and %s took over, and %q served", f.Text(), s.first, s.server)
	}
}

// checkForecast is [world.checkReadiness] for pairs and for the profiles with fencing: the service of some standbys
// breaks, and if a host still says that a failover would work, the holder fails. It leaves all hosts running.
func (n *nemesis) checkForecast(c *random) {
	if !n.awaitCalm() || !n.setWeighing(true) {
		return
	}
	defer n.setWeighing(false)
	holder := n.serving(true)
	var spoiled []*host
	for _, h := range n.hosts {
		if holder != nil && h != holder.host && c.in(3) {
			f := n.drawServiceFault(c)
			n.timeline.add(h.name, "latent fault: %s", f.name)
			f.inject(n.world, h, nil)
			defer h.mendService()
			spoiled = append(spoiled, h)
		}
	}
	time.Sleep(hostreport.Interval + 4*n.detect)
	if holder == nil || n.serving(true) != holder {
		return
	}
	said, waiting := n.askReadiness()
	if !slices.ContainsFunc(said, func(f control.Failover) bool { return f.State == control.FailoverReady }) {
		return
	}
	lost := time.Now()
	holder.host.retire()
	defer holder.host.reinstate()
	if n.pairing.wanted() == pair.Confirm { // the forecast names this condition
		time.Sleep(n.takeoverTime())
		n.await(holder.host.peer().session).confirm(holder.host)
	}
	limit := n.recoveryTime() + n.takeoverTime() + proofTime + holder.host.settings.Grace
	n.judgeForecasts(said, n.awaitSuccessor(lost, spoiled, limit), waiting)
}

// setWeighing adds the check with a weight to all files, or removes it. It reports whether all hosts have reloaded.
func (w *world) setWeighing(on bool) bool {
	reloaded := true
	for _, h := range w.hosts {
		h.weighs.Store(on)
		d := h.session()
		ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
		if d == nil || d.reload(ctx) != nil {
			reloaded = false
		}
		cancel()
	}
	return reloaded
}

// firstOpenSince names the host whose gate has opened first after a time; "" if none has.
func (w *world) firstOpenSince(since time.Time) (name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var first time.Time
	for _, h := range w.hosts {
		if at := h.kernel.opened; at.After(since) && (name == "" || at.Before(first)) {
			name, first = h.name, at
		}
	}
	return name
}

// askReadiness returns what each running host says. waiting reports a back-off, which ends by itself.
func (w *world) askReadiness() (said []control.Failover, waiting bool) {
	for _, d := range w.alive() {
		ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
		s, err := d.operators.Status(ctx)
		if cancel(); err != nil || s.Failover == nil {
			continue
		}
		w.timeline.add(d.host.name, "next failover: %s", s.Failover.Text())
		if s.Failover.State == control.FailoverNotReady {
			w.judge(invNotReadyWarns, len(s.Complete().Warnings) > 0).orFail("%s says %q, and has no warning", d.host.name, s.Failover.Text())
		}
		said, waiting = append(said, *s.Failover), waiting || s.Node.Backoff != nil
	}
	return said, waiting
}
