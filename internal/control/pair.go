package control

import "github.com/vipd/vipd/internal/diag"

// Pair describes two hosts that fail over without a witness. Such a cluster lists only its hosts as members, and
// its [Quorum] counts hosts: it needs one, the host that keeps the casting vote.
type Pair struct {
	// Mode says when a host takes over from a silent holder: "confirm", "fence" or "available".
	Mode string `json:"mode"`
	// Complete is false while the cluster has one host, or the second has no vote yet.
	Complete bool `json:"complete"`
	// Met says that this host has met the other one, or taken over from it, since its daemon started.
	// Until then it cannot hold.
	Met bool `json:"met"`
}

// Paired reports whether the cluster is a complete pair.
func (c Cluster) Paired() bool { return c.Pair != nil && c.Pair.Complete }

// peer returns the name of the other host of a pair.
func (s Status) peer() string {
	for _, m := range s.Cluster.Members {
		if !m.Self {
			return m.Name
		}
	}
	return ""
}

// pairFindings says that this host cannot hold although it follows a leader. Without one, the daemon says what
// it waits for.
func (s Status) pairFindings() []Diagnostic {
	if !s.Cluster.Paired() || s.Cluster.Pair.Met || s.leader() == nil {
		return nil
	}
	return []Diagnostic{diag.PairUnmet(s.peer())}
}

func pairInfo(s Scrape) []sample {
	if !s.Cluster.Paired() {
		return nil
	}
	return one(1, "mode", s.Cluster.Pair.Mode)
}
