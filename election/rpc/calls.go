package rpc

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
	ClusterCall  = Endpoint[None, ClusterInfo]{Path: "/cluster", Callers: Certified | Uncertified}
	LeadCall     = Endpoint[None, cluster.LeaderView]{Path: "/lead", Scope: PerGroup, Leader: true}
	ContactsCall = Endpoint[None, map[string]time.Duration]{Path: "/contacts", Scope: PerGroup} // see askLegacyLeader
)

// ClusterInfo describes the cluster to a host that wants to join.
type ClusterInfo struct {
	Cluster string          `json:"cluster"`
	Detect  time.Duration   `json:"detect"`
	Voters  []raft.ServerID `json:"voters"`
}

// ErrUnsupported is the answer of a host that has no handler for what a call asks.
var ErrUnsupported = errors.New("this host does not do that")
