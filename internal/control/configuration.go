package control

import (
	"context"
	"net/http"

	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/config/rollout"
)

// Comparer is a [Daemon] that compares its running configuration with those of the other hosts.
type Comparer interface {
	// Diff returns the settings that differ, in all groups. It has no secrets.
	Diff(context.Context) (Diff, error)
}

// Diff is the response to [Comparer.Diff].
type Diff = drift.Report

// MemberReloader is a [Daemon] that can make any member reload that member's own file.
type MemberReloader interface {
	// ReloadMember returns an error only if the member is unknown or does not answer. If the member refuses its file,
	// the response has the reasons.
	ReloadMember(context.Context, MemberReload) (MemberReloaded, error)
}

// MemberReload is a request to validate or apply the file of one member.
type MemberReload rollout.Order

// MemberReloaded is the response to [MemberReloader.ReloadMember].
type MemberReloaded = rollout.Answer

// ReloadPlanner is a [Daemon] that can say what a reload on all members would do.
type ReloadPlanner interface {
	// PlanReload has each member validate its own file, compares the files, and predicts whether the VIPs would move.
	// It changes nothing.
	PlanReload(context.Context) (ReloadPlan, error)
}

// ReloadPlan is the response to [ReloadPlanner.PlanReload].
type ReloadPlan = rollout.Rollout

// planRequest is the request for a [ReloadPlan], which has no arguments.
type planRequest struct{}

func (planRequest) check() error { return nil }

func (r MemberReload) check() error { return Target{Node: r.Node}.check() }

// routeConfiguration adds the routes of a [Comparer], a [MemberReloader] and a [ReloadPlanner].
func routeConfiguration(mux *http.ServeMux, g *accessGuard, d Daemon) {
	if comparer, ok := d.(Comparer); ok {
		mux.Handle("GET /v1/diff", queryHandler(g, comparer.Diff))
	}
	if reloader, ok := d.(MemberReloader); ok {
		reload := func(ctx context.Context, r MemberReload) (MemberReloaded, error) {
			answer, err := reloader.ReloadMember(ctx, r)
			return answer.Complete(), err
		}
		mux.Handle("POST /v1/reload-member", commandHandler(g, reload))
	}
	if planner, ok := d.(ReloadPlanner); ok { // a command, since the members read their files and try new checks
		plan := func(ctx context.Context, _ planRequest) (ReloadPlan, error) { return planner.PlanReload(ctx) }
		mux.Handle("POST /v1/reload-plan", commandHandler(g, plan))
	}
}

// Diff implements [Comparer].
func (c *Client) Diff(ctx context.Context) (Diff, error) {
	return exchange[Diff](ctx, c, http.MethodGet, "diff", nil)
}

// ReloadMember implements [MemberReloader].
func (c *Client) ReloadMember(ctx context.Context, r MemberReload) (MemberReloaded, error) {
	return exchange[MemberReloaded](ctx, c, http.MethodPost, "reload-member", r)
}

// PlanReload implements [ReloadPlanner].
func (c *Client) PlanReload(ctx context.Context) (ReloadPlan, error) {
	return exchange[ReloadPlan](ctx, c, http.MethodPost, "reload-plan", planRequest{})
}
