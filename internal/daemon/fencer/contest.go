package fencer

import (
	"cmp"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
)

// This file keeps the two hosts of a pair from switching each other off. In a split, each sees the other fall silent,
// and they can no longer agree on anything. So both compute the same schedule from their ranks, which they have
// exchanged before, and each begins a fence only in its own turn.

// Contest is a silence in which each host of a pair may want to fence the other (test/model/fence.pml). Their last contact is
// the only moment that both know, so they take turns from then on. Between two turns, any request has taken effect.
type Contest struct {
	Agreed bool // the peer has the same schedule
	First  bool // this host has the first turn
	// Silent is the time since the last contact, on which the schedule is measured.
	Silent time.Duration
	// Detect is the failure detection time, after which the first turn begins.
	Detect time.Duration

	// OwnWait is the pause before each later turn of this host. By default it is the peer's horizon, so that a request
	// from the peer's turn has taken effect.
	OwnWait time.Duration
	// PeerWait is the same for the peer's turns.
	PeerWait time.Duration
}

// turnTime is for how long a host may begin a fence.
const turnTime = 3 * time.Second

// Turn returns the silence at which this host's present or next turn begins.
func (c Contest) Turn() time.Duration {
	begins := c.Detect
	for isOwn := c.First; ; isOwn = !isOwn {
		ends := begins + turnTime
		if isOwn && c.Silent < ends {
			return begins
		}
		wait := c.OwnWait
		if isOwn {
			wait = c.PeerWait
		}
		settled := ends + wait + c.Detect // the hosts' last contacts differ
		begins = settled + drift(settled)
	}
}

// drift returns by how much two clocks can differ after some time. One that is being corrected runs fast only for a while.
func drift(after time.Duration) time.Duration {
	return min(after/10, time.Minute+after/1000)
}

// contestOf returns the schedule that follows from the hosts' ranks. If a rank is unknown, the IDs decide.
func contestOf(s pair.Status, detect time.Duration, file *config.Config) *Contest {
	own := s.Rank
	peer := s.Theirs.Rank
	c := &Contest{Agreed: s.RankIsKnown, First: own.Precedes(peer), Silent: s.Silent, Detect: detect}
	if own.IsZero() || peer.IsZero() {
		own = RankOf(file)
		peer = own
		c.First = s.Lower
	}
	c.OwnWait = cmp.Or(own.Delay, peer.Horizon)
	c.PeerWait = cmp.Or(peer.Delay, own.Horizon)
	return c
}

// RankOf returns the rank that a file gives its host; the zero value without a fence agent.
func RankOf(file *config.Config) (r pair.Rank) {
	for _, group := range file.All() {
		device := group.Hooks.Agent
		if device == nil {
			continue
		}
		r.Name = file.Node.Name
		r.Priority = file.Node.Priority
		r.InGroups += group.Node.Priority
		r.Horizon = max(r.Horizon, device.Horizon())
		r.Delay = max(r.Delay, device.PriorityDelay)
	}
	return r
}
