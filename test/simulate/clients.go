package simulate

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
)

// clients is what a group's clients have seen at each inspection. It never asks an agent. world.mu guards it.
type clients struct {
	visits []visit
	ailing time.Time // since when a started service has not answered; zero if it does
	// used has the items of the service that were running on the host that has answered the last visit.
	used map[*host][]string
}

// visit is one attempt of a client.
type visit struct {
	at     time.Time
	served *vipd // the daemon on the host that has answered, if that daemon has started the service
	failed bool  // no host has answered
	ailing bool  // only because the started service has failed, which no check need have found yet
}

// hasVIP is false for a group that an operator has left without one on all hosts. The caller holds w.mu.
func (w *world) hasVIP() bool {
	return w.vips == nil || slices.ContainsFunc(w.hosts, func(h *host) bool { return len(h.kernel.gated) > 0 })
}

// inspectClients lets a client try all hosts. The caller holds w.mu.
func (w *world) inspectClients() {
	c, v := &w.clients, visit{at: time.Now(), failed: w.hasVIP()}
	used := make(map[*host][]string)
	for _, h := range w.hosts {
		d, now := h.daemon, h.clock.now()
		if !h.kernel.has(now) || h.kernel.armed && !h.kernel.isOpen(now) {
			continue
		}
		var file config.Config
		if d != nil && d.ready.Load() {
			file = *d.settings.Load()
		}
		checked := slices.ContainsFunc(file.Checks, func(c health.Check) bool { return c.Holder })
		switch {
		case len(file.Hooks.Notify) > 0 && h.service.listens.IsZero() && !d.script.detached:
		case len(file.Services) > 0 && time.Now().Before(h.units.listensFrom):
		case checked && !h.service.answers(), c.missAnItem(h, file.Services):
			v.ailing = true
		case v.failed:
			if d != nil && d.ready.Load() {
				used[h] = h.runningItems(file.Services)
			}
			started := d != nil && d.script.up && d.script.running == "" && !slices.ContainsFunc(file.Services, h.hasFailed)
			// The history counts a failing check as downtime, although the service answers.
			started = started && !h.unhealthy.Load() && !h.failsReadyCheck(file)
			if v.failed = false; started && h.kernel.armed && !h.isStalled() && !h.isUnplugged() && (file.Cloud == nil || h.hasCloudAddresses()) {
				v.served = d
			}
		}
	}
	if v.ailing = v.ailing && v.failed; !v.ailing {
		c.ailing = time.Time{}
	} else if c.ailing.IsZero() {
		c.ailing = v.at
	}
	v.ailing = v.ailing && time.Since(c.ailing) <= w.noticeTime()
	c.visits = append(c.visits, v)
	c.used = used
}

// missAnItem reports whether an item that clients need is down or faulty on h. While h goes on answering, they do not
// need one that a reload has added and that has yet to run. The caller holds world.mu.
func (c *clients) missAnItem(h *host, items []config.Service) bool {
	used, answered := c.used[h]
	return slices.ContainsFunc(items, func(s config.Service) bool {
		return (!answered || slices.Contains(used, s.Unit)) && h.hasFailed(s)
	})
}

// runningItems returns the names of the items that work on h. The caller holds world.mu.
func (h *host) runningItems(items []config.Service) (names []string) {
	for _, s := range items {
		if !h.hasFailed(s) {
			names = append(names, s.Unit)
		}
	}
	return names
}

// hasCloudAddresses reports whether the provider sends the clients to h, and has let h see that since its gate opened.
// Until then the history counts downtime. The caller holds world.mu.
func (h *host) hasCloudAddresses() bool {
	p := h.world.provider
	return p.hasAnswered(h, h.kernel.opened) && !slices.ContainsFunc(h.kernel.gated, func(a string) bool { return p.target(a) != h.name })
}

// hasFailed reports whether an item of the service is down or faulty on h. The caller holds world.mu.
func (h *host) hasFailed(s config.Service) bool {
	return !h.runsItem(s.Unit) || h.units.systemd.Hangs(s.Unit) || !s.IsUnit() && h.agentsOf(s.Unit).Faulty()
}

// checkDowntime compares each group's history with what its clients saw.
func (w *world) checkDowntime() {
	until := time.Now()
	time.Sleep(2 * w.reportTime())
	for _, g := range append([]*world{w}, w.groups...) {
		d := g.serving(true)
		if d == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
		h, err := d.operators.History(ctx, 0)
		if cancel(); err == nil {
			g.compareDowntime(h, until)
		}
	}
}

// compareDowntime judges the visits before until that the periods of h reach back to.
func (w *world) compareDowntime(h control.History, until time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	since := h.Availability.Since
	var listed control.Millis
	for _, p := range h.Downtime {
		listed += p.Lasted
	}
	if n := len(h.Downtime); n > 0 && h.Availability.ServiceDown-listed > control.Millis(time.Millisecond) {
		since = h.Downtime[n-1].Time
	}
	visits := slices.DeleteFunc(slices.Clone(w.clients.visits), func(v visit) bool { return v.at.Before(since) || v.at.After(until) })
	services := stretches(visits, func(v visit) bool { return v.served != nil })
	first := slices.IndexFunc(services, func(s []visit) bool { return length(s) > w.confirmTime() })
	for _, outage := range stretches(visits, func(v visit) bool { return v.failed }) {
		if first >= 0 && outage[0].at.After(services[first][0].at) { // there is no downtime before the service was first up
			w.judgeOutage(h, outage)
		}
	}
	for _, service := range services {
		w.judgeService(h, service)
	}
}

// judgeOutage checks that the history has a time in which all visits failed. The caller holds w.mu.
func (w *world) judgeOutage(h control.History, outage []visit) {
	missed := func(v visit) bool { return periodAt(h, v.at, 2*drift) == nil }
	all := longest(stretches(outage, missed))
	noticed := longest(stretches(outage, func(v visit) bool { return missed(v) && !v.ailing }))
	if length(outage) > w.reportTime() {
		w.judgeLocked(invDowntimeIsCounted, all == nil).unless(exRolledBack, w.rolledBack).
			unless(exReportTime, all != nil && length(all) <= w.reportTime()).
			unless(exUnnoticedFailure, all != nil && length(noticed) <= w.reportTime()).
			orFail("clients had no service %s, and the history lacks that: %+v", w.during(noticed), h.Downtime)
	}
}

// judgeService checks that the history has no downtime while all visits succeeded. The caller holds w.mu.
func (w *world) judgeService(h control.History, service []visit) {
	denied := func(v visit) bool { return periodAt(h, v.at, 0) != nil }
	all := longest(stretches(service, denied))
	known := longest(stretches(service, func(v visit) bool {
		return denied(v) && !v.served.process.dead.Load() && periodAt(h, v.at, 0).Measured == "exact"
	}))
	if limit := w.confirmTime(); length(service) > limit {
		w.judgeLocked(invDowntimeIsReal, all == nil).unless(exRolledBack, w.rolledBack).
			unless(exReportTime, all != nil && length(all) <= limit).
			unless(exLostReport, all != nil && length(known) <= limit).
			orFail("clients were served %s, and the history calls that downtime: %+v", w.during(known), h.Downtime)
	}
}

// reportTime is how long a holder may take to notice and record that its service has stopped, see [exReportTime].
func (w *world) reportTime() time.Duration { return 3*time.Second + w.detect }

// confirmTime is how long a holder may take to check and record that its service is up.
func (w *world) confirmTime() time.Duration { return w.reportTime() + 2*w.holderCheck().Interval }

// periodAt returns the downtime at a time, or nil. An estimate is extended by a share, for the hosts' clock rates.
func periodAt(h control.History, at time.Time, share float64) *control.Downtime {
	for _, p := range h.Downtime {
		var margin time.Duration
		if p.Measured != "exact" {
			margin = time.Duration(share * float64(p.Lasted))
		}
		if since := at.Sub(p.Time); since >= -margin && since <= p.Lasted.Duration() {
			return &p
		}
	}
	return nil
}

// stretches returns the series of consecutive visits that fit.
func stretches(visits []visit, fit func(visit) bool) (all [][]visit) {
	for from, i := 0, 0; i <= len(visits); i++ {
		if i == len(visits) || !fit(visits[i]) {
			if i > from {
				all = append(all, visits[from:i])
			}
			from = i + 1
		}
	}
	return all
}

func longest(all [][]visit) (found []visit) {
	for _, s := range all {
		if found == nil || length(s) > length(found) {
			found = s
		}
	}
	return found
}

func length(s []visit) time.Duration {
	if len(s) == 0 {
		return 0
	}
	return s[len(s)-1].at.Sub(s[0].at)
}

func (w *world) during(s []visit) string {
	if len(s) == 0 {
		return "briefly"
	}
	return "for " + length(s).String() + " from " + s[0].at.Sub(w.began).String() + " on, in group " + cmp.Or(w.hosts[0].settings.Group, "default")
}
