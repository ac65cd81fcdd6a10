package daemon

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/spread"
	"github.com/vipd/vipd/internal/wait"
)

// runNamedGroups runs each named group of the cluster as soon as this host knows of it, until ctx ends
// and all of them have released their addresses.
func (h *host) runNamedGroups(ctx context.Context) {
	if h.Environment == nil {
		return
	}
	var running sync.WaitGroup
	defer running.Wait()
	started := make(map[string]bool)
	for ctx.Err() == nil {
		changed := h.node.NextChange()
		for _, g := range h.node.Groups() {
			if !started[g.ID] {
				started[g.ID] = true
				running.Go(func() { h.runNamedGroup(ctx, g) })
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// runNamedGroup runs one group until ctx ends, or until this host has left its cluster. The group
// restarts whenever a reload adds it to this host's file or removes it, and pauses while it is dormant.
// After a failure it starts again, and the other groups are not affected.
func (h *host) runNamedGroup(ctx context.Context, g cluster.GroupInfo) {
	failures := 0
	for ctx.Err() == nil {
		if h.dormant(g) {
			h.failures.remove(g.Name)
		}
		if !h.awaitDormant(ctx, g, false) {
			return
		}
		began := time.Now()
		err := h.takePart(ctx, g)
		if errors.Is(err, election.ErrLeft) {
			return // the host restarts too, and knows no groups then
		}
		if err == nil {
			continue
		}
		h.failures.add(g.Name, err, h.cfg.Log)
		if time.Since(began) > time.Minute {
			failures = 0
		}
		if wait.Sleep(ctx, wait.Backoff(failures, firstGroupRetry, longestGroupRetry)) { // the group's gate is closed, and it misses reloads
			h.node.Claims.Claim(g.Name, config.VIPAddresses(h.cfg.settings().In(g.Name)))
		}
		failures++
	}
}

// dormant reports whether a group is in no member's file, so that no host runs it. A group in this host's
// file is not dormant: the cluster may just not know of the file yet.
func (h *host) dormant(g cluster.GroupInfo) bool {
	return h.cfg.settings().In(g.Name).Node.Witness && h.node.Rests(g)
}

// activeGroups returns the sorted names of the named groups that are not dormant.
func (h *host) activeGroups() (names []string) {
	for _, g := range h.node.Groups() {
		if !h.dormant(g) {
			names = append(names, g.Name)
		}
	}
	slices.Sort(names)
	return names
}

// awaitDormant blocks until h.dormant(g) equals want. It returns false if ctx ends first.
func (h *host) awaitDormant(ctx context.Context, g cluster.GroupInfo, want bool) bool {
	for {
		changed := h.node.NextChange()
		if want == h.dormant(g) {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// stopWhenDormant stops a group when it becomes dormant.
func (h *host) stopWhenDormant(ctx context.Context, info cluster.GroupInfo, g *group) error {
	if h.awaitDormant(ctx, info, true) {
		g.stopOnce()
	}
	return nil
}

func (h *host) newSpreader() *spread.Spreader {
	var configured []string
	for _, part := range h.cfg.settings().All() {
		if part.Spread && part.HasVIP() {
			configured = append(configured, part.Group)
		}
	}
	return spread.New(h.spreadGroups, configured, h.node.Status().Cluster != "", h.cfg.Log)
}

func (h *host) spreadGroups() (all []spread.Local) {
	for _, g := range h.all() {
		c := g.cfg.settings()
		all = append(all, spread.Local{Name: g.name, Node: g.node, Spread: c.Spread && c.HasVIP(), PreemptDelay: c.PreemptDelay, Take: g.node.Mover.Preempt})
	}
	return all
}
