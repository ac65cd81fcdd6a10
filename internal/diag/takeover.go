package diag

import (
	"fmt"
	"net/netip"
	"time"
)

// The codes of a pair's takeover. Each is about the member that reports it.
var (
	PairWaits = declare("pair_waits",
		"the other host of a [pair](two-hosts.md) is unreachable, and this one has not taken over; the text says "+
			"what it waits for",
		hides(CodeNoLeader))
	PairBlocked = declare("pair_blocked",
		"a host of a [pair](two-hosts.md) would not take over by itself; the text says why")
	PairUnchecked = declare("pair_unchecked",
		"the standby of a [pair](two-hosts.md) in `available` mode cannot see the holder answer for a VIP, so a blocked port gives two holders")
	PairNoReference = declare("pair_no_reference",
		"a host of a [pair](two-hosts.md#networks) in `fence` mode could not tell that it has lost the clients' network")
)

func confirmHint(peer string) string {
	return fmt.Sprintf("make sure that %s is off, and then run `vipd confirm-stopped %[1]s` on this host", peer)
}

func pairWaits(peer, what, hint string) Diagnostic {
	return Diagnostic{PairWaits, Critical, "", peer + " is silent, and " + what, hint}
}

// PeerStillHolds says that a silent peer seems to serve.
func PeerStillHolds(peer string) Diagnostic {
	return Diagnostic{
		PairWaits, Warning, "", peer + " is silent, but answers for the VIP, so this host does not take over",
		"let the two hosts reach each other on the port of vipd (TCP)",
	}
}

// PeerDropsIP says that a silent peer keeps a VIP at which it may serve nobody.
func PeerDropsIP(peer string, at netip.Addr) Diagnostic {
	return Diagnostic{
		CodeVIPUnreachable, Critical, "", fmt.Sprintf("%s is silent and holds %s, but answers nothing there except ARP", peer, at),
		"open the firewall of " + peer + " for the service, the port of vipd (TCP) and ping; or, if clients are not served, " + confirmHint(peer),
	}
}

// VotesSuspended says that this host has given its VIPs up for its peer.
func VotesSuspended(peer string) Diagnostic {
	return pairWaits(peer, "this host has given up its VIPs for it; it serves again unless "+peer+" takes over", "wait; or "+confirmHint(peer))
}

// AwaitsConfirmation is for the mode confirm.
func AwaitsConfirmation(peer string) Diagnostic {
	return pairWaits(peer, "this host waits for your confirmation before it takes over", confirmHint(peer))
}

// PortClosedOneWay says that the hosts hear each other, and cannot elect each other.
func PortClosedOneWay(peer string, peerHolds bool) Diagnostic {
	const remedy = "open the port of vipd (TCP) on both hosts"
	text := "calls between this host and " + peer + " pass in one direction only"
	if peerHolds {
		return Diagnostic{PairWaits, Warning, "", text + "; " + peer + " holds, so this host does not take over", remedy}
	}
	return Diagnostic{PairWaits, Critical, "", text + ", so they elect nobody", remedy + "; or " + confirmHint(peer)}
}

// AwaitsNetwork says that this host may be the one that is cut off.
func AwaitsNetwork(peer, why string) Diagnostic {
	return pairWaits(peer, "this host does not take over while "+why, "repair this host's network; if that works, "+confirmHint(peer))
}

// AwaitsPeerAfterStart says that a host that has just started switches nobody off.
func AwaitsPeerAfterStart(peer string) Diagnostic {
	return pairWaits(peer, "this host has not met it since vipd started, so it waits until that answers or its fence device reports it as off",
		"start vipd on "+peer+"; or "+confirmHint(peer))
}

// AwaitsHealth says that an unhealthy host switches nobody off.
func AwaitsHealth(peer string) Diagnostic {
	return pairWaits(peer, "this host is not healthy, so it takes over only if the fence device reports "+peer+" as off",
		"make this host healthy; or "+confirmHint(peer))
}

// AwaitsTurnToFence says that the peer may fence first. turn is the silence at which this host may.
func AwaitsTurnToFence(peer string, turn time.Duration) Diagnostic {
	what := fmt.Sprintf("may be fencing this host, whose turn to switch %s off comes after %s of silence", peer, turn.Round(time.Second))
	return pairWaits(peer, what, "wait; or "+confirmHint(peer))
}

// AwaitsOff says why this host does not fence its peer, and takes over only if that is off.
func AwaitsOff(peer, why string) Diagnostic {
	return pairWaits(peer, "this host does not switch it off, because "+why, confirmHint(peer))
}

// AwaitsReturn says that the peer's network may come back a little later than this host's.
func AwaitsReturn(peer string) Diagnostic {
	return pairWaits(peer, "gets up to 20 s to return, because this host was cut off itself", "wait; or "+confirmHint(peer))
}

// NothingToStart says that this host lacks votes that only commands need.
func NothingToStart(peer string) Diagnostic {
	d := pairWaits(peer, "keeps a vote that commands need; this host has nothing to start, so it leaves "+peer+" alone", confirmHint(peer))
	d.Severity = Warning
	return d
}

// FencingPeer says that the fence agent is running.
func FencingPeer(peer string) Diagnostic {
	return pairWaits(peer, "this host is switching it off", "wait for the fence agent")
}

// TakeoverFailed says why a ground was not found or not used.
func TakeoverFailed(peer, why string) Diagnostic {
	return pairWaits(peer, "this host cannot take over: "+why, "vipd retries; or "+confirmHint(peer))
}

// TakeoverBlocked says what keeps this host from taking over, even after a confirmation.
func TakeoverBlocked(peer, why, hint string) Diagnostic {
	return pairWaits(peer, "this host cannot take over: "+why, hint)
}

// AwaitsOwner says that the machine which answers for a VIP may be the peer.
func AwaitsOwner(peer string) Diagnostic {
	return AwaitsOff(peer, "a machine with an unknown MAC address answers for the VIP")
}

// CannotTakeOver says what would block a takeover.
func CannotTakeOver(member, why, hint string) Diagnostic {
	return Diagnostic{PairBlocked, Warning, member, member + " would not take over by itself: " + why, hint}
}

// PairWithoutCheck says that the mode available has only the peer's silence to go by.
func PairWithoutCheck(member string) Diagnostic {
	return Diagnostic{
		PairUnchecked, Warning, member, member + " cannot see the holder answer for the VIP, so both hosts hold whenever they do not reach each other",
		"add a witness or choose another mode, see `vipd pair --help`; or accept that with `duplicate_check: false` under vip",
	}
}

// PairWithoutReference says that a host would take its own isolation for its peer's failure.
func PairWithoutReference(member string) Diagnostic {
	return Diagnostic{
		PairNoReference, Warning, member, member + " knows no other machine on the clients' network, so if it is cut off there, it switches the healthy holder off",
		"give it a default route through a router on that network, even with a high metric; or add a witness",
	}
}
