package member

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
)

// This file declares the calls with which hosts ask for a change of the members, and connects them to their handlers.
// An operator may run a command on any host, so most calls go to the leader. Those that change members have no timeout
// of their own, since they take several steps that are a failure detection timeout apart.

// Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	// JoinCall asks the leader to admit the caller, which has a certificate but is no member yet.
	JoinCall = rpc.Endpoint[cluster.Member, JoinResponse]{Path: "/join", Callers: rpc.Certified, Leader: true, Timeout: rpc.NoTimeout}
	// RemoveCall removes the member with a name or an ID.
	RemoveCall = rpc.Command[string]{Path: "/remove", Leader: true, Timeout: rpc.NoTimeout}
	// RemovableCall is a dry run of RemoveCall.
	RemovableCall = rpc.Command[string]{Path: "/removable", Leader: true}
	// LeaveCall removes the caller, whose ID it has.
	LeaveCall = rpc.Command[string]{Path: "/leave", Leader: true, Timeout: rpc.NoTimeout}
	// RemovedCall tells a host that it was removed. It has the recipient's ID, because another member may have taken
	// over the address.
	RemovedCall = rpc.Command[raft.ServerID]{Path: "/removed"}
	// apiAddWitness adds a witness in the object store at a URL, or the casting vote of a pair.
	apiAddWitness = rpc.Command[string]{Path: "/witness/add", Leader: true, Timeout: rpc.NoTimeout}
	// apiRemoveWitness removes either.
	apiRemoveWitness = rpc.Command[rpc.None]{Path: "/witness/remove", Leader: true, Timeout: rpc.NoTimeout}
	// apiServers returns a group's members from its leader. It fails while a change is not complete on all of them.
	apiServers = rpc.Endpoint[rpc.None, []raft.Server]{Path: "/servers", Scope: rpc.PerGroup, Leader: true}
	// apiAllWrite asks a group's leader whether all hosts that it reaches can write.
	apiAllWrite = rpc.Command[rpc.None]{Path: "/all-write", Scope: rpc.PerGroup, Leader: true}
)

// JoinResponse is the response to a join request.
type JoinResponse struct {
	Waiting bool `json:"waiting"` // the new member stays a non-voter until a third host joins
}

// Route registers the calls that concern the whole cluster. Every host serves them, and a follower refers the caller to
// the leader where that is needed.
func (r *Roster) Route(router *rpc.Router) {
	JoinCall.Handle(router, r.Admit)
	RemoveCall.Handle(router, r.remove)
	RemovableCall.Handle(router, func(ctx context.Context, who string) error {
		s, _, err := r.Removable(who)
		if err != nil {
			return err
		}
		return r.membership.checkRemainderWrites(ctx, s.ID)
	})
	LeaveCall.Handle(router, r.leave)
	RemovedCall.Handle(router, func(_ context.Context, id raft.ServerID) error { return r.group.Host.HandleRemoved(id) })
	apiAddWitness.Handle(router, r.witnessAdmin().addWitness)
	apiRemoveWitness.Handle(router, r.witnessAdmin().removeWitness)
}

// Route registers the peer calls that the leader of each group answers.
func (r *Membership) Route(router *rpc.Router) {
	apiServers.Handle(router, r.settledServers)
	apiAllWrite.Handle(router, r.answerAllWrite)
}
