package takeover

import (
	"slices"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/daemon/fencer"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
)

// This file has the rule by which a host of a pair takes over, that is, declares itself the keeper of the casting
// votes that give a group its quorum. A wrong takeover makes two holders, so each mode needs its own evidence that a
// silent peer no longer serves: an operator's word (confirm), a fence (fence), or unanswered probes for the VIPs
// (available). test/model/pair.pml checks the rule.

// facts are all that the decisions depend on.
type facts struct {
	pair.Status
	detect time.Duration
	groups []groupFacts // those with VIPs
	order  order        // the operator's command that is being carried out, if any

	misfit   error         // how the file contradicts the mode; else nil
	canFence bool          // a group has a fence agent
	fence    fencer.Case   // in the mode fence, without what depends on the groups
	proof    string        // how this host knows that the peer has been off since their last contact; else ""
	due      time.Duration // for how long there has been something to take over

	peerIntends bool // the peer has just said that it is about to take over

	forsakenFor time.Duration // since this host had a reason to expect that its peer takes over from it
	resumedFor  time.Duration // since this host has taken suspended votes back in this silence
}

// order is an operator's command that asks for a takeover.
type order int

const (
	noOrder order = iota
	// confirmed says that an operator has declared the peer off, and that its gate has had the time to close.
	confirmed
	// started says that an operator starts a service that was stopped, for which this host has not taken over by itself.
	started
)

// groupFacts are the facts about a group with VIPs.
type groupFacts struct {
	pair.Seat
	wanted bool     // this host would serve more of the group after a takeover
	idle   bool     // it has nothing to start there, so the group is no reason to fence or to ask for a confirmation
	peer   sighting // whether the peer answers for the VIPs
	missed bool     // the peer has not answered the last probe
	// hasUnknownOwner says that an unknown machine answers for a VIP in the peer's place, and may be the peer.
	hasUnknownOwner bool

	linkDown  error         // why no interface of this host leads to the clients; else nil
	downFor   time.Duration // for how long that has been so
	network   evidence      // the best among the group's networks
	weakest   evidence      // the worst among those that have any
	intactFor time.Duration // since the link was last down, or the network lost

	quiet       bool          // this host does not repeat its announcements; the last result of [mustBeQuiet]
	hasRival    bool          // the peer has answered the last probe for a VIP that this host holds
	rivalFor    time.Duration // for how long the peer has answered for such a VIP, until just now
	wasCutOff   bool          // this host had just been without the clients' network when the peer began to answer
	offered     bool          // the peer has just said that it is healthy, and would take over
	outranked   bool          // the peer has had the higher priority for its delay, while a weighted check fails here
	unserved    string        // why clients are not served here, by the evidence of both hosts; else ""
	releasedFor time.Duration // since this host has last left the group to a peer that offered
}

// sighting says whether the peer answers for a group's VIPs.
type sighting int

const (
	unsure    sighting = iota // too few probes have been sent
	seen                      // the peer answers, and so holds
	absent                    // enough probes in a row have failed
	unchecked                 // no probe can tell
)

// action is what a host does about its peer's votes.
type action int

const (
	stay action = iota // nothing, or not yet
	takeOver
	fencePeer // and then take over
)

// decision is the result of [decide].
type decision struct {
	action
	isDue      bool            // there is something to take over
	asksDevice bool            // the fence device is to be asked whether the peer is off
	except     []string        // the groups that stay with the peer
	reason     string          // of a takeover
	waits      diag.Diagnostic // what the status says meanwhile, if anything
	// blocked says why this host does not take over by itself, if that has a cause on this host that time does not cure.
	blocked error
}

var (
	errNoAgent   = hint.New("no group has a fence agent on this host", "add the key fencing, or choose another mode with `vipd pair`")
	errUnmet     = hint.New("it has not met the other host since vipd started", "open the peer port in both directions")
	errSuspended = hint.New("it has suspended its votes", "see its log")
	errCutOff    = hint.New("no other machine answers on the clients' network", "see `ip route` and `ip neigh` there")
)

// isApart reports whether the hosts cannot elect each other.
func (f facts) isApart() bool { return f.Silent >= f.Mode.SilenceLimit(f.detect) || f.OneWay }

// decide says whether this host takes over (Rule "take over"). It has no side effects, and [forecast] asks it too.
func decide(f facts) decision {
	peer := f.Peer.Name
	wanted := filter(f.groups, func(g groupFacts) bool { return g.wanted })
	switch {
	case f.order != noOrder:
		return f.decideOrder()
	case !f.isApart(), f.Restarts: // the peer is in contact, or has said that it will be back at once
		return decision{}
	case f.Unable != nil && len(f.Lacks) > 0:
		return refusedBy(peer, f.Unable)
	case len(wanted) == 0:
		return decision{}
	}
	linked := filter(wanted, func(g groupFacts) bool { return g.linkDown == nil })
	if len(linked) == 0 {
		return refusedBy(peer, wanted[0].linkDown)
	}
	// The probes are weighed before the mode, since no mode takes a group for which the peer still answers.
	free := filter(linked, f.isFree)
	switch {
	case len(free) == 0 && f.OneWay:
		return decision{waits: diag.PortClosedOneWay(peer, true)}
	case len(free) == 0:
		return decision{waits: diag.PeerStillHolds(peer)}
	case f.has(unsure):
		return decision{}
	}
	d := f.decideByMode(free)
	d.isDue = true
	return d
}

// decideOrder takes all groups on an operator's word, unless the peer evidently still serves or this host could not.
// blocked is then the command's error.
func (f facts) decideOrder() decision {
	peer := f.Peer.Name
	linked := filter(f.groups, func(g groupFacts) bool { return g.linkDown == nil })
	answering := filter(f.groups, func(g groupFacts) bool { return g.peer == seen })
	switch {
	case f.order == started && (f.Mode != pair.Available || f.Silent < f.Mode.SilenceLimit(f.detect)):
		return decision{}
	case f.Unable != nil:
		return refusedBy(peer, f.Unable)
	case len(f.groups) > 0 && len(linked) == 0:
		down := f.groups[0].linkDown
		return refusedBy(peer, hint.New("this host cannot take over: "+down.Error(), hint.Of(down)))
	case len(answering) > 0, f.OneWay && len(f.Theirs.Holds) > 0:
		return refusedBy(peer, hint.New(peer+" still answers for a VIP",
			"switch it off and repeat the command, or let the two hosts reach each other on the port of vipd (TCP)"))
	case f.order == started:
		return decision{action: takeOver, reason: peer + " was silent, and did not answer for the VIPs"}
	}
	return decision{action: takeOver, reason: peer + " was silent, and an operator confirmed that it is off"}
}

// decideByMode asks for the evidence that the mode needs. free are the groups that the peer appears to have left.
func (f facts) decideByMode(free []groupFacts) decision {
	switch {
	case f.OneWay && (f.Mode != pair.Available || f.Behind): // the peer runs, and has the better log
		return decision{waits: diag.PortClosedOneWay(f.Peer.Name, false)}
	case f.Parted: // the peer's last report gave all votes away, which is the best evidence
		return decision{action: takeOver, reason: "vipd was stopped on " + f.Peer.Name}
	case f.Suspended && f.Mode != pair.Available && f.proof == "":
		return f.decideSuspended()
	case f.Mode == pair.Confirm && len(filter(free, groupFacts.starts)) == 0:
		return decision{waits: diag.NothingToStart(f.Peer.Name)}
	case f.Mode == pair.Confirm:
		return decision{waits: diag.AwaitsConfirmation(f.Peer.Name)}
	case f.misfit != nil:
		return blockedBy(f.Peer.Name, f.misfit)
	case f.Mode == pair.Fence:
		return f.decideFence(free)
	}
	return f.decideAvailable(free)
}

// decideSuspended waits for [mayResume], or in the mode fence for the device to report the peer as off.
func (f facts) decideSuspended() decision {
	return decision{asksDevice: f.Mode == pair.Fence, waits: diag.VotesSuspended(f.Peer.Name), blocked: errSuspended}
}

// refusedBy is the decision of a host that not even a confirmation lets take over, so its status offers none.
func refusedBy(peer string, err error) decision {
	return decision{waits: diag.TakeoverBlocked(peer, err.Error(), hint.Of(err)), blocked: err}
}

// blockedBy is the decision of a host that takes over only after a confirmation.
func blockedBy(peer string, err error) decision {
	return decision{waits: diag.TakeoverFailed(peer, hint.Text(err)), blocked: err}
}

// has reports whether a group that this host does not hold has a sighting.
func (f facts) has(s sighting) bool {
	return slices.ContainsFunc(f.groups, func(g groupFacts) bool { return !g.Holds && g.peer == s })
}

// isFree reports whether the peer has left a group. Only the mode available takes one from a peer that serves another.
func (f facts) isFree(g groupFacts) bool {
	if f.Mode == pair.Available && g.Lacks && !g.Holds && g.peer == absent {
		return true
	}
	return !f.has(seen)
}

// decideAvailable never forbids a takeover. The function only delays a takeover that is likely to be needless.
func (f facts) decideAvailable(free []groupFacts) decision {
	peer := f.Peer.Name
	ready := filter(free, func(g groupFacts) bool {
		switch {
		case !g.Healthy && g.offered, g.releasedFor < handOverTime(f.detect): // the healthy peer goes first
			return false
		case g.network == lost: // probably this host is cut off, but the other machines may be down as well
			return f.due >= f.detect
		}
		return g.network != fading && g.intactFor >= f.detect // the hosts need a moment to meet
	})
	// A peer whose takeovers keep failing must not keep the service down.
	if len(ready) == 0 || (f.peerIntends && f.due < handOverTime(f.detect)) {
		return decision{}
	}
	d := decision{action: takeOver, reason: peer + " was silent, and did not answer for the VIPs"}
	if f.OneWay {
		d.reason = "the peer port was closed in one direction, and " + peer + " did not hold"
	}
	for _, g := range f.groups {
		isReady := slices.ContainsFunc(ready, func(r groupFacts) bool { return r.Name == g.Name })
		if g.Holds || !isReady {
			d.except = append(d.except, g.Name)
		}
	}
	return d
}

// handOverTime is how long a healthy peer may need to take a VIP that this host has released.
func handOverTime(detect time.Duration) time.Duration { return 2*detect + 3*time.Second }

func (g groupFacts) starts() bool { return !g.idle }

// decideFence takes over on proof that the peer is off, and leaves it to [fencer.Decide] whether to bring that about.
func (f facts) decideFence(free []groupFacts) decision {
	switch {
	case f.proof != "":
		return decision{action: takeOver, reason: f.proof}
	case !f.canFence:
		return blockedBy(f.Peer.Name, errNoAgent)
	}
	// Each list narrows the one before: a fence is of use only if one and the same group has something to start, is
	// healthy here, and reaches its clients.
	starting := filter(free, groupFacts.starts)
	healthy := filter(starting, func(g groupFacts) bool { return g.Healthy })
	connected := filter(healthy, func(g groupFacts) bool { return g.weakest != lost })
	c := f.fence
	c.Needless = len(starting) == 0
	c.Unhealthy = len(healthy) == 0
	c.CutOff = len(connected) == 0
	verdict := fencer.Decide(c)
	switch {
	case verdict != fencer.Due:
		return awaitOff(f.Peer.Name, c, verdict)
	case slices.ContainsFunc(f.groups, func(g groupFacts) bool { return g.hasUnknownOwner }):
		return decision{asksDevice: true, waits: diag.AwaitsOwner(f.Peer.Name)}
	case slices.ContainsFunc(connected, func(g groupFacts) bool { return g.weakest == fading }): // lost soon
		return decision{}
	}
	return decision{action: fencePeer, waits: diag.FencingPeer(f.Peer.Name)}
}

// forecast returns why this host would not take a group over if its peer crashed now, or nil. It assumes that this host
// is healthy, since the status reports health separately.
func forecast(f facts, g groupFacts) error {
	g.wanted = true
	g.idle = false
	g.Healthy = true
	g.peer = absent
	f.groups = []groupFacts{g}
	f.Lacks = []string{g.Name}
	f.Silent = forever
	f.due = forever
	f.OneWay = false
	f.Restarts = false
	return decide(f).blocked
}

// intends reports whether this host will take over if the peer stays silent, and answers no further probe.
func intends(f facts) bool {
	f.Silent = forever
	f.groups = slices.Clone(f.groups)
	for i, g := range f.groups {
		if g.peer == unsure || (g.peer == seen && g.missed) {
			f.groups[i].peer = absent
		}
	}
	return decide(f).action == takeOver
}

// wouldFence reports whether this host would fence a peer that let go of all VIPs, at the latest in its next turn.
func wouldFence(f facts) bool {
	f.Silent = forever
	f.fence.Outage = 0
	if f.fence.Contest != nil && f.fence.Contest.Agreed {
		f.fence.Contest = nil
	}
	f.groups = slices.Clone(f.groups)
	for i := range f.groups {
		f.groups[i].peer = absent
	}
	return decide(f).action == fencePeer
}

const forever = time.Duration(1 << 62)

func filter(groups []groupFacts, keep func(groupFacts) bool) []groupFacts {
	return slices.DeleteFunc(slices.Clone(groups), func(g groupFacts) bool { return !keep(g) })
}
