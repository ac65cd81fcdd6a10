package election

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
)

// The peer calls of this package. Paths and bodies are the wire format, which must stay compatible with earlier releases.
//
//nolint:gochecknoglobals // never changed
var (
	apiJoin          = endpoint[cluster.Member, joinResponse]{path: "/join", callers: certified, leader: true, timeout: noTimeout}
	apiRemove        = command[string]{path: "/remove", leader: true, timeout: noTimeout}      // a name or an ID
	apiRemovable     = command[string]{path: "/removable", leader: true}                       // the same, as a dry run
	apiLeave         = command[string]{path: "/leave", leader: true, timeout: noTimeout}       // the caller's ID
	apiRemoved       = command[raft.ServerID]{path: "/removed"}                                // the recipient's ID
	apiAddWitness    = command[string]{path: "/witness/add", leader: true, timeout: noTimeout} // the store's URL
	apiRemoveWitness = command[none]{path: "/witness/remove", leader: true, timeout: noTimeout}
	apiServers       = endpoint[none, []raft.Server]{path: "/servers", scope: perGroup, leader: true}
)

// joinResponse is the response to a join request.
type joinResponse struct {
	Waiting bool `json:"waiting"` // the new member stays a non-voter until a third host joins
}

// route registers the peer calls of the host.
func (r *roster) route(router *router) {
	apiJoin.handle(router, r.admit)
	apiRemove.handle(router, r.remove)
	apiRemovable.handle(router, func(_ context.Context, who string) error {
		_, _, err := r.removable(who)
		return err
	})
	apiLeave.handle(router, r.leave)
	apiRemoved.handle(router, func(_ context.Context, id raft.ServerID) error { return r.group.local.handleRemoved(id) })
	apiAddWitness.handle(router, r.witnessAdmin().addWitness)
	apiRemoveWitness.handle(router, r.witnessAdmin().removeWitness)
}

// route registers the peer call that the leader of each group answers.
func (r *membership) route(router *router) { apiServers.handle(router, r.settledServers) }
