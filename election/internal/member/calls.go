package member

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
	JoinCall         = rpc.Endpoint[cluster.Member, JoinResponse]{Path: "/join", Callers: rpc.Certified, Leader: true, Timeout: rpc.NoTimeout}
	RemoveCall       = rpc.Command[string]{Path: "/remove", Leader: true, Timeout: rpc.NoTimeout}      // a name or an ID
	RemovableCall    = rpc.Command[string]{Path: "/removable", Leader: true}                           // the same, as a dry run
	LeaveCall        = rpc.Command[string]{Path: "/leave", Leader: true, Timeout: rpc.NoTimeout}       // the caller's ID
	RemovedCall      = rpc.Command[raft.ServerID]{Path: "/removed"}                                    // the recipient's ID
	apiAddWitness    = rpc.Command[string]{Path: "/witness/add", Leader: true, Timeout: rpc.NoTimeout} // the store's URL
	apiRemoveWitness = rpc.Command[rpc.None]{Path: "/witness/remove", Leader: true, Timeout: rpc.NoTimeout}
	apiServers       = rpc.Endpoint[rpc.None, []raft.Server]{Path: "/servers", Scope: rpc.PerGroup, Leader: true}
)

// JoinResponse is the response to a join request.
type JoinResponse struct {
	Waiting bool `json:"waiting"` // the new member stays a non-voter until a third host joins
}

// Route registers the peer calls of the host.
func (r *Roster) Route(router *rpc.Router) {
	JoinCall.Handle(router, r.Admit)
	RemoveCall.Handle(router, r.remove)
	RemovableCall.Handle(router, func(_ context.Context, who string) error {
		_, _, err := r.Removable(who)
		return err
	})
	LeaveCall.Handle(router, r.leave)
	RemovedCall.Handle(router, func(_ context.Context, id raft.ServerID) error { return r.group.Host.HandleRemoved(id) })
	apiAddWitness.Handle(router, r.witnessAdmin().addWitness)
	apiRemoveWitness.Handle(router, r.witnessAdmin().removeWitness)
}

// Route registers the peer call that the leader of each group answers.
func (r *Membership) Route(router *rpc.Router) { apiServers.Handle(router, r.settledServers) }
