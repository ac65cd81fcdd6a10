package takeover

import (
	"slices"
	"time"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/vip/lan"
)

// A holder that cannot reach its peer cannot hand over. This file has the rules by which it nevertheless stops
// holding. The peer's probes for the VIPs then go unanswered, and the peer takes over as after a crash. A rival is a
// peer that holds the same VIP; an offer is the peer's word, in a probe, that it is healthy and would take over.

// whyRelease says why this host gives a group up without a switchover, or returns "" (Rule "let go"). A host does so
// only for a cause of its own, or for a peer that can serve.
func whyRelease(f facts, g groupFacts) string {
	switch {
	case f.Mode != pair.Available, !g.Holds:
		return ""
	// The first two reasons need no offer: a host without a link serves nobody, and a rival already serves.
	case g.linkDown != nil && untilLinkRelease(g.downFor, f.Silent, f.detect) <= 0:
		return g.linkDown.Error()
	case !f.isApart():
		return ""
	case g.rivalFor >= turn(f, g):
		return f.Peer.Name + " answers for the VIP too"
	case g.Frozen, !g.offered: // without a successor, even an unhealthy holder is better than none
		return ""
	case !g.Healthy:
		return f.Peer.Name + " is healthy, and this host is not"
	case g.outranked:
		return "a weighted check fails, and " + f.Peer.Name + " has the higher priority"
	}
	return g.unserved
}

// untilLinkRelease returns the time until a holder gives up a group whose links are down. A release cannot end a lease that
// still rests on the peer's last answer, and the next heartbeat would renew that lease with the casting vote.
func untilLinkRelease(downFor, silent, detect time.Duration) time.Duration {
	return max(detect/2-downFor, lease.LengthFor(detect)-silent)
}

// turn returns for how long a holder keeps a VIP for which its peer answers too (Rule "turns", test/model/rivals.pml). The two
// never have the same turn, since one of them at least is a challenger. The one that has served goes last.
func turn(f facts, g groupFacts) time.Duration {
	turns := 1
	switch {
	case !g.Challenger:
		turns += 2
	case f.Lower:
		turns++
	}
	if !g.wasCutOff {
		turns += 3
	}
	// A turn is longer than the time between two probes, so the later host sees the earlier one go.
	return time.Duration(turns) * probeInterval(f.detect) * 7 / 5
}

// mustBeQuiet reports whether a host announces a VIP only once, because it takes that over while it is cut off. When
// its network returns, a repetition would draw the clients from the real holder before the next probe has found that
// holder.
func mustBeQuiet(f facts, g groupFacts) bool {
	isUnprobed := g.network == lost || g.intactFor < probeInterval(f.detect)+2*lan.Timeout
	peerMayHold := f.isApart() || slices.Contains(f.Theirs.Holds, g.Name) // in contact, its word replaces the probes
	if g.Holds {
		return g.quiet && peerMayHold && (isUnprobed || g.hasRival)
	}
	return f.Mode == pair.Available && f.isApart() && g.network == lost
}

// secondChance is for how long a host that has made way in vain, or for a peer that serves no better, does not repeat
// that. A fault of both hosts would otherwise stop and start the service every few seconds.
const secondChance = time.Minute

// whySuspend says why this host ends all its leases, so that its peer can take over, or returns "".
func whySuspend(f facts) string {
	held := filter(f.groups, func(g groupFacts) bool { return g.Holds })
	served := filter(held, func(g groupFacts) bool { return g.unserved == "" || g.Frozen })
	switch {
	case isStuck(f):
		return "it cannot hand over while its disk hangs"
	case f.Mode == pair.Fence && f.isApart() && len(held) > 0 && len(served) == 0 && f.resumedFor >= secondChance:
		// The peer fences nobody who answers for a VIP. A fence ends all groups, so none may still be served.
		return held[0].unserved
	}
	return ""
}

// fencePatience is how long a suspended host waits, beyond detect, for a peer that no longer says that it will fence.
// The peer sends nothing while its fence agent runs.
const fencePatience = 10 * time.Second

// mayResume reports whether this host takes its suspended votes back, because its peer has not taken over (Rule
// "resume"). Otherwise each host could wait for the other. In the mode available, it takes over like any host.
func mayResume(f facts) bool {
	if !f.Suspended || f.Mode == pair.Available || f.Unable != nil || f.forsakenFor < f.detect+fencePatience {
		return false
	}
	// A fence that cuts no power, or a wrong confirmation, lets the peer take over from a host that still runs.
	return !slices.ContainsFunc(f.groups, func(g groupFacts) bool { return g.Keeps && g.wanted && (g.peer == seen || g.peer == unsure) })
}

// isStuck reports whether this host keeps a vote that it can neither use nor give away (Rule
// "contact"). In the mode available that counts even if it serves other groups, which the peer then takes by itself.
func isStuck(f facts) bool {
	if !f.DiskHangs || !f.Active || f.Silent >= f.detect {
		return false
	}
	keepsUnused := slices.ContainsFunc(f.groups, func(g groupFacts) bool { return g.Keeps && !g.Holds && !g.PeerLeads })
	servesOthers := slices.ContainsFunc(f.groups, func(g groupFacts) bool { return g.Holds && g.Healthy })
	return keepsUnused && (f.Mode == pair.Available || !servesOthers)
}
