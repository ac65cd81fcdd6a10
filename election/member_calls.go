package election

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/rpc"
)

// The peer calls of this package. Paths and bodies are the wire format, which must stay compatible with earlier releases.
//
//nolint:gochecknoglobals // never changed
var (
	apiJoin          = rpc.Endpoint[cluster.Member, joinResponse]{Path: "/join", Callers: rpc.Certified, Leader: true, Timeout: rpc.NoTimeout}
	apiRemove        = rpc.Command[string]{Path: "/remove", Leader: true, Timeout: rpc.NoTimeout}      // a name or an ID
	apiRemovable     = rpc.Command[string]{Path: "/removable", Leader: true}                           // the same, as a dry run
	apiLeave         = rpc.Command[string]{Path: "/leave", Leader: true, Timeout: rpc.NoTimeout}       // the caller's ID
	apiRemoved       = rpc.Command[raft.ServerID]{Path: "/removed"}                                    // the recipient's ID
	apiAddWitness    = rpc.Command[string]{Path: "/witness/add", Leader: true, Timeout: rpc.NoTimeout} // the store's URL
	apiRemoveWitness = rpc.Command[rpc.None]{Path: "/witness/remove", Leader: true, Timeout: rpc.NoTimeout}
	apiServers       = rpc.Endpoint[rpc.None, []raft.Server]{Path: "/servers", Scope: rpc.PerGroup, Leader: true}
)

// joinResponse is the response to a join request.
type joinResponse struct {
	Waiting bool `json:"waiting"` // the new member stays a non-voter until a third host joins
}

// route registers the peer calls of the host.
func (r *roster) route(router *rpc.Router) {
	apiJoin.Handle(router, r.admit)
	apiRemove.Handle(router, r.remove)
	apiRemovable.Handle(router, func(_ context.Context, who string) error {
		_, _, err := r.removable(who)
		return err
	})
	apiLeave.Handle(router, r.leave)
	apiRemoved.Handle(router, func(_ context.Context, id raft.ServerID) error { return r.group.Host.HandleRemoved(id) })
	apiAddWitness.Handle(router, r.witnessAdmin().addWitness)
	apiRemoveWitness.Handle(router, r.witnessAdmin().removeWitness)
}

// route registers the peer call that the leader of each group answers.
func (r *membership) route(router *rpc.Router) { apiServers.Handle(router, r.settledServers) }
