package api

import (
	"context"
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/view/explain"
	"github.com/vipd/vipd/internal/view/page"
)

// admin serves the metrics and the status page.
type admin struct {
	session     func() *GroupServer // returns the running group to report on; nil between sessions
	recorder    *events.Recorder
	singleGroup bool // report on this group only, not on all groups of the host
}

// Admin returns what the admin endpoint serves. session returns the default group; nil between sessions.
func Admin(session func() *GroupServer, recorder *events.Recorder) *control.Admin {
	a := admin{session: session, recorder: recorder}
	return &control.Admin{Scrape: a.scrape, Events: recorder, Page: page.New(a)}
}

func (a admin) scrape() []control.Scrape {
	g := a.session()
	if g == nil {
		return nil
	}
	var all []control.Scrape
	for _, part := range g.Groups() {
		all = append(all, part.Scrape())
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
	status, _ := g.Status(ctx) // never fails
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
	evidence, err := g.Evidence(ctx, explain.Around(c))
	return explain.Incident{Change: c, Detect: control.Millis(g.Settings().Detect), Evidence: evidence}, err
}

// In returns the page's view of one group, or nil if there is no such group.
func (a admin) In(name string) page.Host {
	session := func() *GroupServer {
		g := a.session()
		if g == nil {
			return nil
		}
		parts := g.Groups()
		i := slices.IndexFunc(parts, func(part *GroupServer) bool { return feature.DisplayName(part.Settings()) == name })
		if i < 0 {
			return nil
		}
		return parts[i]
	}
	if g := session(); g != nil {
		return admin{session, g.Recorder, true}
	}
	return nil
}
