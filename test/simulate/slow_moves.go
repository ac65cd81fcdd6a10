package simulate

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
)

// This file has the events of the profile [Slowness] that plan an election. Without fencing, clients wait only for the
// links and the processors then, and for no flush.

// mustNotWaitForDisks demands that no group's VIP is away for longer than [slowRound.margin] while run runs, and during
// the writes that follow.
func (r slowRound) mustNotWaitForDisks(event string, run func()) {
	done := make(chan struct{})
	r.running.Go(func() {
		defer close(done)
		run()
		time.Sleep(2*r.detect + 20*r.slowestFlush(r.hosts))
	})
	var gap time.Duration
	answered := make(map[*world]time.Time)
	for isOver := false; !isOver; {
		for _, w := range r.worlds() {
			if w.answers() || answered[w].IsZero() {
				answered[w] = time.Now()
			}
			gap = max(gap, time.Since(answered[w]))
		}
		select {
		case <-done:
			isOver = true
		case <-time.After(r.margin() / 8):
		}
	}
	if !r.profile.Fenced {
		r.judge(invMoveNeedsNoFlush, gap <= r.margin()).orFail("a VIP is away for %s in %s, and %s are allowed", gap, event, r.margin())
	}
}

// answers reports whether a host has the group's VIP behind an open gate.
func (w *world) answers() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.hosts, func(h *host) bool {
		now := h.clock.now()
		return h.kernel.isOpen(now) && h.kernel.has(now)
	})
}

// switchOver moves the default group. In half of the cases a host that is not involved loses its power as soon as it has
// reserved the term, and returns afterwards.
func (r slowRound) switchOver() {
	holder := r.holder()
	standbys := r.others(holder)
	to := standbys[0]
	bystander := standbys[len(standbys)-1]
	crashes := len(standbys) > 1 && r.rng.in(2) && !slices.Contains(r.holders(), bystander)
	asked := pick(r.rng, []*host{holder, to})
	term := r.daemonOf(holder).node.Lease().Term + 1
	r.mustNotWaitForDisks("a switchover", func() {
		moved := make(chan error, 1)
		r.running.Go(func() { moved <- r.askTransfer(asked, to) })
		hasTerm := func() (has bool) {
			bystander.inspectDisk(func(stored *data) { has = stored.numbers[group.KeyTerm] >= term })
			return has
		}
		if crashes && r.within(r.patience(), hasTerm) {
			bystander.retire()
			defer time.Sleep(r.patience())
			defer bystander.reinstate()
		}
		err := <-moved
		if err == nil {
			r.checkVotesAreStored(term)
		}
		arrived := err == nil && r.within(r.patience(), func() bool { return r.reaches(to) })
		r.judge(invSlowProcedures, arrived).orFail("%s does not serve after a switchover to it: %v", to.name, err)
	})
}

// checkVotesAreStored demands, for a term that has a leader, that a power cut now would let nobody else win it.
func (r slowRound) checkVotesAreStored(term uint64) {
	bound := 0
	for _, h := range r.hosts {
		h.inspectDisk(func(stored *data) {
			var vote struct{ Term uint64 }
			_ = json.Unmarshal(stored.values[lease.VoteKey], &vote) // a member may never have voted
			if stored.numbers[group.KeyTerm] > term || vote.Term >= term {
				bound++
			}
		})
	}
	// The witness may have voted in the place of a host.
	r.judge(invVotesSurvive, bound > len(r.hosts)/2 || (r.profile.Stored && bound > 0)).
		orFail("term %d has a leader, and only %d disks rule out another vote in it", term, bound)
}

// stopHolder stops the holder's daemon, and starts it again when it has ended.
func (r slowRound) stopHolder() {
	holder := r.holder()
	r.mustNotWaitForDisks("a stop of the holder", func() {
		d := holder.session()
		r.timeline.add(holder.name, "is shut down")
		r.mu.Lock()
		holder.down = true
		d.stopping = true
		r.mu.Unlock()
		d.session.Stop()
		ended := r.within(2*r.patience(), d.process.dead.Load)
		r.judge(invSlowProcedures, ended).orFail("%s has not stopped", holder.name)
		holder.retire()
		r.mu.Lock()
		holder.down = false
		r.mu.Unlock()
		time.Sleep(r.rng.upTo(r.patience()))
		holder.reinstate()
	})
}

// restartHost runs `vipd restart` on any host.
func (r slowRound) restartHost() {
	h := pick(r.rng, append(r.holders(), r.hosts...))
	r.mu.Lock()
	h.restarted.startTime = r.detect / 20
	h.restarted.fails = false
	r.mu.Unlock()
	r.mustNotWaitForDisks("a restart", func() {
		err := r.operate(h, "restart", func(ctx context.Context, d *vipd) error { return d.restart(ctx) })
		r.judge(invSlowProcedures, err == nil).orFail("a restart fails: %v", err)
	})
}
