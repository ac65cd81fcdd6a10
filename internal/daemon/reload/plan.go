package reload

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/config/rollout"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hint"
)

// This file is the first round of `vipd reload --all`, on the host where the command runs. That host has each member
// validate its file, and compares the files with each other.

// Listings exchanges the settings that must agree between the hosts. Its maps are indexed by group.
type Listings interface {
	// Offer lets the members fetch the listings of a file, and returns their IDs.
	Offer(file *config.Config) map[string]string
	// Offered returns a listing that a member has offered.
	Offered(ctx context.Context, member, id string) (drift.Listing, error)
}

// PlanReload handles [control.PostReloadPlan].
func (h *Reloader) PlanReload(ctx context.Context) (control.ReloadPlan, error) {
	ids := h.memberIDs()
	names := slices.Sorted(maps.Keys(ids))
	r := rollout.Validate(ctx, names, func(ctx context.Context, o rollout.Order) (rollout.Answer, error) {
		return h.ReloadMember(ctx, control.MemberReload(o))
	})
	var files []drift.File
	// Each step needs the one before. The files are compared only if all hosts have accepted theirs, and the comparison
	// may still stop the rollout, which then needs no forecast.
	if r.All(rollout.Valid) {
		files = h.compareFiles(ctx, r, ids)
	}
	if r.MayApply() {
		states := h.groupStates(ctx)
		r.Forecast(func(group, holder string) (rollout.Verdict, string) {
			return newForecaster(states[group], group, holder, r.Hosts, files).verdict()
		})
	}
	for i := range r.Hosts {
		r.Hosts[i].Listings = nil // the IDs mean nothing to an operator
	}
	return *r, nil
}

// memberIDs returns the IDs of the members that have a file, by name. Outside a cluster, that is only this host.
func (h *Reloader) memberIDs() map[string]string {
	s := h.Cluster.Outline()
	if len(s.Hosts()) == 0 || s.Removed {
		return map[string]string{h.File().Node.Name: s.ID}
	}
	ids := make(map[string]string)
	for _, m := range s.Hosts() {
		ids[m.Name] = m.ID
	}
	return ids
}

// compareFiles enters the differences between the hosts' files into r, and returns the files. A host whose settings
// cannot be fetched becomes unreachable.
func (h *Reloader) compareFiles(ctx context.Context, r *rollout.Rollout, ids map[string]string) (next []drift.File) {
	var running []drift.File
	for i := range r.Hosts {
		host := &r.Hosts[i]
		before, after, err := h.listingsOf(ctx, *host, ids[host.Name])
		if err != nil {
			host.State = rollout.Unreachable
			host.Error = "its settings cannot be compared: " + hint.Text(err)
			return nil
		}
		running = append(running, drift.File{Host: host.Name, Groups: before})
		next = append(next, drift.File{Host: host.Name, Groups: after})
	}
	slices.SortFunc(next, func(a, b drift.File) int { return strings.Compare(a.Host, b.Host) })
	// The running configurations are compared too, so that a difference that the hosts already have stops no reload.
	present := drift.CompareFiles(running)
	for _, d := range drift.CompareFiles(next) {
		switch {
		case d.Intended:
		case d.IsNew(present):
			r.NewDifferences = append(r.NewDifferences, d)
		default:
			r.OldDifferences = append(r.OldDifferences, d)
		}
	}
	return next
}

// listingsOf returns the settings that a host runs, and those in its file, by group.
func (h *Reloader) listingsOf(
	ctx context.Context, host rollout.Participant, id string,
) (running, inFile map[string]drift.Listing, err error) {
	if host.Listings == nil {
		return nil, nil, errors.New("it has not sent them")
	}
	if running, err = h.fetchListings(ctx, id, host.Listings.Running); err != nil {
		return nil, nil, err
	}
	inFile, err = h.fetchListings(ctx, id, host.Listings.InFile)
	return running, inFile, err
}

func (h *Reloader) fetchListings(
	ctx context.Context, member string, ids map[string]string,
) (map[string]drift.Listing, error) {
	all := make(map[string]drift.Listing)
	for group, id := range ids {
		listing, err := h.Listings.Offered(ctx, member, id)
		if err != nil {
			return nil, err
		}
		all[group] = listing
	}
	return all, nil
}

// groupState is what a forecast for a group starts from.
type groupState struct {
	status    cluster.Status
	holdDowns map[string]time.Time // their ends, by the name of the host
}

// groupStates asks the leaders of all groups for their status at once.
func (h *Reloader) groupStates(ctx context.Context) map[string]groupState {
	groups := h.Groups()
	statuses := make([]cluster.Status, len(groups))
	var asking sync.WaitGroup
	for i, g := range groups {
		asking.Go(func() { statuses[i] = g.Node.StatusOfAll(ctx) })
	}
	asking.Wait()
	byName := make(map[string]groupState)
	for i, g := range groups {
		holdDowns := make(map[string]time.Time)
		for _, m := range g.Node.Outline().Members {
			holdDowns[m.Name] = m.HoldDown
		}
		byName[g.Name] = groupState{status: statuses[i], holdDowns: holdDowns}
	}
	return byName
}
