package dirty

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// This file lets a holder record its stop when a whole site shuts down (test/model/shutdown.pml). Without that record, the
// holder would be fenced if it booted late.
//
// A leaver is a member whose daemon is shutting down. A leaver's vote may be the last that the log needs, so the leaver
// asks the other members first, and stays until the holders have stopped their services and have recorded the stops.

const (
	// leaveLimit is how long a member keeps its vote for the stops of others. It fits into the unit's TimeoutStopSec.
	leaveLimit = time.Minute
	// quorumEndHoldDown is how long a host holds nothing after it has heard that the quorum ends.
	quorumEndHoldDown = 2 * time.Second
)

// Leave is called on the default group when this host shuts down, and all its groups have ended. If the quorum ends
// with this host, Leave has the others stop their services with fencing, and blocks until the log has those stops or
// urgent is true.
func (g *Access) Leave(ctx context.Context, urgent func() bool) {
	k := g.keeper
	k.mu.Lock()
	k.leaving = true // before the first question, so that of two members that leave, one knows of the other
	k.mu.Unlock()
	// Without a tenure, no group has fencing, and a missing record costs nothing.
	if !slices.ContainsFunc(k.Records(), func(r Record) bool { return len(r.Tenures) > 0 }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, leaveLimit)
	defer cancel()
	q := Question{Leaver: k.log.Self().ID}
	// The first round only finds out who stays. No holder is told to stop unless the quorum really ends.
	q.EndsQuorum = g.endsQuorum(g.askAll(ctx, q))
	for !urgent() {
		waits := k.isAwaited()
		if q.EndsQuorum {
			for _, a := range g.askAll(ctx, q) {
				waits = waits || a.Stopping
			}
		}
		if !waits || !wait.Sleep(ctx, briefAnswer/2) {
			return
		}
	}
}

// isAwaited reports whether a member keeps its vote for a write of this host, which may need an election first.
func (k *Keeper) isAwaited() bool {
	outdated := k.outdated()
	k.mu.Lock()
	defer k.mu.Unlock()
	return outdated && time.Since(k.quorumEndHeard) < quorumEndHoldDown
}

// askAll returns the answers of the members that give one in time, by ID.
func (g *Access) askAll(ctx context.Context, q Question) map[string]Answer {
	ctx, cancel := context.WithTimeout(ctx, max(briefAnswer, min(g.members.Scope().Detect, time.Second)))
	defer cancel()
	var mu sync.Mutex
	var asking sync.WaitGroup
	answers := make(map[string]Answer)
	for _, p := range g.members.Peers() {
		asking.Go(func() {
			if a, err := g.members.Ask(ctx, p.ID, q); err == nil {
				mu.Lock()
				defer mu.Unlock()
				answers[p.ID] = a
			}
		})
	}
	asking.Wait()
	return answers
}

// endsQuorum reports whether there is a quorum now, and none without the members that leave. Only the leader knows
// whether one that does not answer this host is down.
func (g *Access) endsQuorum(answers map[string]Answer) bool {
	scope := g.members.Scope()
	self := g.keeper.log.Self().ID
	absent := answers[scope.Leader].Absent
	if _, answered := answers[scope.Leader]; !answered {
		absent = g.absent()
	}
	present := filter(scope.Voters, func(id string) bool {
		_, answered := answers[id]
		return answered || !slices.Contains(absent, id)
	})
	staying := filter(present, func(id string) bool { return id != self && !answers[id].Leaves })
	majority := len(scope.Voters)/2 + 1
	return slices.Contains(present, self) && len(present) >= majority && len(staying) < majority
}

// absent returns the members that are down, or have just said that they leave: the log learns that only after their end.
func (g *Access) absent() (ids []string) {
	peers := g.members.Peers()
	detect := g.members.Scope().Detect
	g.keeper.mu.Lock()
	defer g.keeper.mu.Unlock()
	for _, p := range peers {
		if p.Absent || time.Since(g.keeper.leavers[p.ID]) < detect {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// answerLeaver answers the questions of [Access.Leave].
func (g *Access) answerLeaver(q Question) Answer {
	k := g.keeper
	a := Answer{Absent: g.absent()}
	k.mu.Lock()
	k.leavers[q.Leaver] = time.Now()
	a.Leaves = k.leaving
	if q.EndsQuorum {
		k.quorumEndHeard = time.Now()
	}
	for group, p := range k.own.parts {
		if r := p.claimed(group); p.stopsForLeaver() && (p.Serves || (!r.empty() && r.Failure == "")) {
			a.Stopping = true
		}
	}
	k.mu.Unlock()
	// The log is checked after the runs. A stop that ends in between then shows as a write that is still due.
	a.Stopping = a.Stopping || k.outdated()
	return a
}

// stopsForLeaver reports whether the end of the quorum stops the service at once.
func (p *part) stopsForLeaver() bool { return p.Fenced && !p.Lingers }

// QuorumEnding reports whether this host must stop the group's service now, while the log can still record that.
func (g *Access) QuorumEnding() bool {
	k := g.keeper
	k.mu.Lock()
	defer k.mu.Unlock()
	p := k.own.parts[g.name]
	return p != nil && p.stopsForLeaver() && time.Since(k.quorumEndHeard) < quorumEndHoldDown
}
