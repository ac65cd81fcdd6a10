package election

import (
	"context"

	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/config/rollout"
)

// The RPCs with which hosts compare and reload their configurations. Neither carries a file or a command to run.
//
//nolint:gochecknoglobals // never changed
var (
	apiListing = rpc.Endpoint[drift.Request, drift.Chunk]{Path: "/listing", SurvivesElection: true}
	apiReload  = rpc.Endpoint[rollout.Order, rollout.Answer]{
		Path: "/reload", Timeout: rpc.NoTimeout, SurvivesElection: true,
	}
)

// FetchListing asks a member for a part of the settings that a readiness report has named.
func (n *Node) FetchListing(ctx context.Context, id string, r drift.Request) (drift.Chunk, error) {
	server, _, _ := n.group.Find(id)
	return apiListing.Call(ctx, n.peers, string(server.Address), r)
}

// ReloadOn makes a member validate or apply its own configuration file. Only ctx limits how long that takes.
func (n *Node) ReloadOn(ctx context.Context, id string, o rollout.Order) (rollout.Answer, error) {
	server, _, _ := n.group.Find(id)
	return apiReload.Call(ctx, n.peers, string(server.Address), o)
}

func (h *localHost) answerListing(_ context.Context, r drift.Request) (drift.Chunk, error) {
	listing := h.handlers.Load().Listing
	if listing == nil {
		return drift.Chunk{}, rpc.ErrUnsupported
	}
	return listing(r)
}

func (h *localHost) answerReload(ctx context.Context, o rollout.Order) (rollout.Answer, error) {
	reload := h.handlers.Load().Reload
	if reload == nil {
		return rollout.Answer{}, rpc.ErrUnsupported
	}
	return reload(ctx, rpc.CallerOf(ctx).ID, o)
}
