package daemon

import (
	"context"
	"net"
	"slices"
	"sync/atomic"

	"go.uber.org/zap"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/control/explain"
	"github.com/vipd/vipd/control/page"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/events"
	"github.com/vipd/vipd/hint"
)

// admin serves the metrics and the status page.
type admin struct {
	session     func() *group // returns the running group to report on; nil between sessions
	recorder    *events.Recorder
	singleGroup bool // report on this group only, not on all groups of the host
}

// startAdmin makes e serve the metrics and the status page.
func (e *endpoint) startAdmin(ctx context.Context, at config.Admin, session *atomic.Pointer[group], recorder *events.Recorder) {
	a, log := admin{session: session.Load, recorder: recorder}, e.log
	e.handle = func(ctx context.Context, l net.Listener) error {
		return control.ServeAdmin(ctx, l, control.Admin{Scrape: a.scrape, Events: recorder, Page: page.New(a), TLS: e.at.TLS.Server()}, log)
	}
	if err := e.open(ctx, at); err != nil {
		err = listenFailure("admin.listen", err)
		log.Warn("the admin endpoint is not listening yet", zap.Error(err), zap.String("hint", hint.Of(err)))
	}
	if err := at.TLS.Check(); err != nil {
		log.Warn("the admin endpoint is unavailable until its certificate can be loaded", zap.Error(err), zap.String("hint", hint.Of(err)))
	}
}

func (a admin) scrape() []control.Scrape {
	g := a.session()
	if g == nil {
		return nil
	}
	var all []control.Scrape
	for _, part := range g.host.all() {
		all = append(all, part.scrape())
		all[0].Groups = append(all[0].Groups, all[len(all)-1].Status)
	}
	all[0].Groups = all[0].Groups[1:]
	return all
}

// Status returns the status for the page.
func (a admin) Status(ctx context.Context) (control.Status, bool) {
	g := a.session()
	if g == nil {
		return control.Status{}, false
	}
	status, _ := g.api().Status(ctx) // never fails
	if a.singleGroup {
		status.Groups = nil
	}
	return status.Complete(), true
}

// Events returns the notable events of this host.
func (a admin) Events() []events.Event { return a.recorder.Notable(0) }

// Explain collects every member's events around a change of holder.
func (a admin) Explain(ctx context.Context, c control.Change) (explain.Incident, error) {
	g := a.session()
	if g == nil {
		return explain.Incident{}, cluster.ErrNotMember
	}
	evidence, err := g.api().Evidence(ctx, explain.Around(c))
	return explain.Incident{Change: c, Detect: control.Millis(g.cfg.settings().Detect), Evidence: evidence}, err
}

// In returns the page's view of one group, or nil if there is no such group.
func (a admin) In(name string) page.Host {
	session := func() *group {
		g := a.session()
		if g == nil {
			return nil
		}
		parts := g.host.all()
		i := slices.IndexFunc(parts, func(part *group) bool { return part.displayName() == name })
		if i < 0 {
			return nil
		}
		return parts[i]
	}
	if g := session(); g != nil {
		return admin{session, g.cfg.Events, true}
	}
	return nil
}

// Pulse returns the remaining lease time on the holder. On any other host it
// returns the time until the leader counts as unreachable.
func (a admin) Pulse() page.Pulse {
	g := a.session()
	if g == nil || !a.singleGroup && len(g.host.all()) > 1 {
		return page.Pulse{}
	}
	st := g.node.Status()
	if st.Lease.Held {
		return page.Pulse{What: "Lease of " + g.cfg.settings().Node.Name, Left: control.Millis(st.Lease.Left), Of: control.Millis(st.Length)}
	}
	for _, m := range st.Members {
		if m.ID == st.Leader.ID && m.ID != st.ID && m.Contact >= 0 {
			return page.Pulse{What: "Until " + m.Name + " counts as lost", Left: control.Millis(max(0, st.Detect-m.Contact)), Of: control.Millis(st.Detect)}
		}
	}
	return page.Pulse{}
}

// scrape returns the group's metrics. It contacts no other host and does not
// block.
func (g *group) scrape() control.Scrape {
	st := g.node.Status()
	state, measured := g.agent.State(), g.node.Figures()
	scrape := control.Scrape{
		Status: g.api().describe(st), Term: st.Term, Rivals: len(g.rivals()) > 0, Pending: g.reportsHost() && g.host.pending.Load() != nil, Disk: g.node.DiskFails(),
		Relay: g.cfg.settings().VIP.Relay != nil, Changes: control.Changes(g.node.Holders.Changes()), Unheld: g.node.Holders.Unheld(),
		UnreachableFrom: len(g.unreachable(st)),
		Figures: control.Figures{
			Renewals: measured.Renewals, Lowest: measured.Lowest, Late: measured.Late, RoundTrips: measured.RoundTrips,
			Dropped: g.cfg.Kernel.Dropped(), Announced: g.cfg.Kernel.Announced(),
			Mended: state.Interference.Ever + state.Gate.Breaks, Writes: control.Writes(measured.Writes),
		},
	}
	scrape.Figures.Relay = control.RelayUsage(g.cfg.Platform.RelayUsage())
	scrape.Figures.Cloud = g.cloudFigures()
	scrape.Scarce = g.reportsHost() && len(g.host.shortages()) > 0
	for _, t := range g.node.PKI.Tokens() {
		scrape.Tokens = append(scrape.Tokens, tokenStatus(t))
	}
	for _, t := range g.cfg.Scripts.Tallies() {
		scrape.Scripts = append(scrape.Scripts, control.Script(t))
	}
	return scrape
}
