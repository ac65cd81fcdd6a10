package diag

// The codes about the state of a pair.
const (
	CodePairUnmet Code = "pair_unmet" // the subject is the other host
)

var _ = declare(
	Entry{Code: CodePairUnmet, Meaning: "this host has not met the other host of its [pair](two-hosts.md) since it started"},
)

// PairUnmet says that this host has not exchanged the casting votes' state with its peer.
func PairUnmet(peer string) Diagnostic {
	return Diagnostic{
		CodePairUnmet, Warning, peer, "this host has not met " + peer + " since vipd started here, and cannot hold until it has",
		"if this lasts, open the peer port in both directions; `vipd doctor` tests it",
	}
}

// NoLeaderInPair is [NoLeader] for a host of a pair.
func NoLeaderInPair(peer string) Diagnostic {
	return Diagnostic{
		CodeNoLeader, Critical, "",
		"no leader is known here: this host does not reach " + peer + ", which may hold the VIPs, or an election is under way", "",
	}
}
