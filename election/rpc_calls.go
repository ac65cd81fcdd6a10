package election

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
)

// The peer calls that several packages make. Paths and bodies are the wire format, which must stay compatible with earlier releases.
//
//nolint:gochecknoglobals // never changed
var (
	apiCluster  = endpoint[none, clusterInfo]{path: "/cluster", callers: certified | uncertified}
	apiLead     = endpoint[none, cluster.LeaderView]{path: "/lead", scope: perGroup, leader: true}
	apiContacts = endpoint[none, map[string]time.Duration]{path: "/contacts", scope: perGroup} // see askLegacyLeader
)

// clusterInfo describes the cluster to a host that wants to join.
type clusterInfo struct {
	Cluster string          `json:"cluster"`
	Detect  time.Duration   `json:"detect"`
	Voters  []raft.ServerID `json:"voters"`
}

var errUnsupported = errors.New("this host does not do that")
