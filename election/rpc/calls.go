package rpc

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
)

// The peer calls that several packages make. Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	ClusterCall = Endpoint[None, ClusterInfo]{Path: "/cluster", Callers: Certified | Uncertified}
	LeadCall    = Endpoint[LeadQuery, cluster.LeaderView]{Path: "/lead", Scope: PerGroup, Leader: true}
)

// LeadQuery asks for what only the leader knows.
type LeadQuery struct {
	// Applied is the last entry that the caller has applied, if it is going to wait for the leader's commit index; else 0.
	Applied uint64 `json:"applied,omitempty"`
}

// ClusterInfo describes the cluster to a host that wants to join.
type ClusterInfo struct {
	Cluster string          `json:"cluster"`
	Detect  time.Duration   `json:"detect"`
	Voters  []raft.ServerID `json:"voters"`
}

// ErrUnsupported is the answer of a host that has no handler for what a call asks.
var ErrUnsupported = errors.New("this host does not do that")

// AskLeader returns what only the leader knows.
func (p *Peers) AskLeader(ctx context.Context) (cluster.LeaderView, error) {
	return LeadCall.CallLeader(ctx, p, LeadQuery{})
}
