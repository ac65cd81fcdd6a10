package diag

import (
	"strings"
	"time"
)

// The codes about the state of a pair.
var (
	CodePairUnmet = declare("pair_unmet", // the subject is the other host
		"this host has had no contact with the other host of its [pair](two-hosts.md) since vipd started")
	CodePairUndone = declare("pair_undone",
		"commands were lost in a takeover in a [pair](two-hosts.md#what-happens-in-a-pair); shown for an hour")
)

// PairUnmet says that this host has not exchanged the casting votes' state with its peer.
func PairUnmet(peer string) Diagnostic {
	return Diagnostic{
		CodePairUnmet, Warning, peer, "this host has not met " + peer + " since vipd started here, and cannot hold until it has",
		"if this lasts, open the peer port in both directions; `vipd doctor` tests it",
	}
}

// PairUndone names the commands, separated by commas, that the host did not know when it took over.
func PairUndone(host string, at time.Time, commands string) Diagnostic {
	return Diagnostic{
		CodePairUndone, Warning, "",
		host + " took over at " + at.Format(time.DateTime) + " without these commands, which are undone: vipd " + strings.ReplaceAll(commands, ", ", ", vipd "),
		"run them again if you still want them; this warning ends after an hour",
	}
}

// NoLeaderInPair is [NoLeader] for a host of a pair.
func NoLeaderInPair(peer string) Diagnostic {
	return Diagnostic{
		CodeNoLeader, Critical, "",
		"no leader is known here: this host does not reach " + peer + ", which may hold the VIPs, or an election is under way", "",
	}
}
