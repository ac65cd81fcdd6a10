package reload

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/rollout"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hint"
)

// `vipd reload --all` sends each member an order to validate or apply that member's own file; see package rollout.
// This file passes such an order on to the member, and obeys it there.

// memberTimeout limits a reload on another member, which may run its OCF agents to validate the file.
const memberTimeout = 2 * time.Minute

// ReloadMember handles [control.PostReloadMember].
func (h *Reloader) ReloadMember(ctx context.Context, r control.MemberReload) (control.MemberReloaded, error) {
	order := rollout.Order(r)
	s := h.Cluster.Ask(ctx)
	if order.Node == "" || order.Node == s.ID || order.Node == h.File().Node.Name {
		return h.obey(ctx, order)
	}
	hosts := s.Hosts()
	i := slices.IndexFunc(hosts, func(m cluster.MemberStatus) bool {
		return m.Name == order.Node || m.ID == order.Node
	})
	if i < 0 {
		return rollout.Answer{}, control.UsageError("`vipd status` lists the members",
			"there is no member %q", order.Node)
	}
	if hosts[i].Stopped {
		return rollout.Answer{}, errors.New("vipd is stopped there")
	}
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	if order.DryRun {
		ctx, cancel = h.Cluster.UnlessAbsent(ctx, hosts[i].ID)
		defer cancel()
	}
	return reloadCall.CallMember(ctx, h.Cluster.Peers(), hosts[i].ID, order)
}

// reloadCall makes a member validate or apply its own file, and carries no file or command. Its path and bodies are the
// wire format.
//
//nolint:gochecknoglobals // never changed
var reloadCall = rpc.Endpoint[rollout.Order, rollout.Answer]{Path: "/reload", Timeout: rpc.NoTimeout, SurvivesElection: true}

// route registers the handler of the other members' orders.
func (h *Reloader) route(r *rpc.Router) {
	reloadCall.Handle(r, func(ctx context.Context, order rollout.Order) (rollout.Answer, error) {
		return h.ObeyMember(ctx, rpc.CallerOf(ctx).ID, order)
	})
}

// ObeyMember obeys the order of the member with the ID from.
func (h *Reloader) ObeyMember(ctx context.Context, from string, order rollout.Order) (rollout.Answer, error) {
	for _, m := range h.Cluster.Outline().Members {
		if m.ID == from && !order.DryRun {
			h.Log.Info("a member has asked for a reload", zap.String("member", m.Name))
		}
	}
	return h.obey(ctx, order)
}

// obey validates or applies this host's file. A refusal is part of the answer, and no error.
func (h *Reloader) obey(ctx context.Context, order rollout.Order) (rollout.Answer, error) {
	end, err := h.Lock.Begin(ctx)
	if err != nil {
		return rollout.Answer{}, err
	}
	answer := h.obeyLocked(ctx, order)
	end()
	// The lock is released first, since Publish may wait for the other hosts.
	if !order.DryRun && len(answer.Changes) > 0 {
		h.Publish(ctx)
	}
	return answer, nil
}

func (h *Reloader) obeyLocked(ctx context.Context, order rollout.Order) rollout.Answer {
	now := h.File()
	next, err := h.ReadFile()
	if err != nil {
		return rollout.Answer{File: now.File, Refusals: publicReasons(err, now.Redact())}
	}
	changes := config.Difference(now, next)
	answer := publicAnswer(now, next, changes)
	var warnings []string
	switch {
	case order.DryRun:
		answer.Groups, warnings, err = h.rehearse(ctx, next, changes)
		answer.Listings = &rollout.Listings{Running: h.Listings.Offer(now), InFile: h.Listings.Offer(next)}
	// The file has been read again, and somebody may have edited it since the dry run that the operator saw.
	case order.Plan != "" && order.Plan != answer.Plan:
		err = hint.New(next.File+" was changed after it was validated", "run the command again")
	default:
		reload := h.ReloadWith
		if order.Plan != "" && len(changes) == 0 { // the dry run has just validated the file, and nothing is applied
			reload = h.reloadValid
		}
		var reloaded control.Reloaded
		reloaded, err = reload(ctx, next, changes, false)
		warnings = reloaded.Warnings
	}
	redact := redactBoth(now, next)
	answer.Warnings = fitting(warnings, redact)
	if err != nil {
		answer.Refusals = publicReasons(err, redact)
		answer.HalfApplied = errors.Is(err, ErrRollback)
	}
	return answer
}

// rehearse is the dry run of a reload that all hosts are about to make. The dry run ignores that the other hosts still
// have a VIP in another group, since they reload first. The real reload checks for such a VIP.
func (h *Reloader) rehearse(
	ctx context.Context, next *config.Config, changes []config.Change,
) ([]rollout.Outlook, []string, error) {
	if err := h.validateOnHost(ctx, next, changes); err != nil {
		return nil, nil, err
	}
	if err := h.checkAddedNotInUse(ctx, next); err != nil {
		return nil, nil, err
	}
	outlooks, failures := h.outlooks(ctx, next)
	// The interruptions come first, since the end of a long list of warnings is cut off.
	return outlooks, slices.Concat(h.interruptions(next), h.advice(ctx, next), failures), nil
}
