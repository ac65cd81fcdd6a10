package election

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// The peer calls that the node answers itself. Each part, and each feature of the daemon, declares its own.
// Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	apiRestart = rpc.Command[rpc.None]{Path: "/restart", Scope: rpc.PerGroup}
	apiPause   = rpc.Command[bool]{Path: "/pause", Scope: rpc.PerGroup, SurvivesElection: true} // false resumes
	apiDrilled = rpc.Command[cluster.Drill]{Path: "/drilled", Scope: rpc.PerGroup, Leader: true}
	apiEvents  = rpc.Endpoint[eventQuery, eventResponse]{Path: "/events", Scope: rpc.PerGroup, SurvivesElection: true}
)

// route registers the cluster-wide RPCs.
func (h *localHost) route(r *rpc.Router) {
	rpc.ClusterCall.Handle(r, func(context.Context, rpc.None) (rpc.ClusterInfo, error) {
		return rpc.ClusterInfo{Cluster: h.shared.Identity.Get().Cluster, Detect: h.shared.Cluster.Detect(), Voters: h.shared.Cluster.View.Voters()}, nil
	})
	h.bootstrap.Route(r)
	h.pki.Route(r)
	h.roster.Route(r)
	h.marks.Route(r)
	h.pairing.Route(r)
	h.claims.Route(r)
	h.timing.Route(r)
	h.detectChanger.Route(r)
	h.dirty.Route(r)
	h.voter.Route(r)
	h.peers.RouteDetour(r, h.dial)
}

// routes returns the handlers of this node.
func (n *Node) routes() *rpc.Router {
	r := rpc.NewRouter(n.group)
	apiRestart.Handle(r, n.handleRestart)
	apiPause.Handle(r, n.handlePause)
	apiDrilled.Handle(r, func(ctx context.Context, d cluster.Drill) error {
		return n.replicator.Commit(ctx, cluster.Command{Drill: &d})
	})
	rpc.LeadCall.Handle(r, n.answerLead)
	apiEvents.Handle(r, func(_ context.Context, q eventQuery) (eventResponse, error) {
		return n.localEvents(q), nil
	})
	n.role.route(r)
	n.Mover.Route(r, switchover.Handlers{
		Move: func(ctx context.Context, m switchover.Move) (switchover.Moved, error) {
			return n.handlers.Load().Move(ctx, m)
		},
		Prepare: func(ctx context.Context) error { return n.handlers.Load().Prepare(ctx) },
		Timing:  func(of switchover.Rhythm) time.Duration { return n.handlers.Load().Timing(of) },
		Inherit: func(c []cluster.Connection) { n.handlers.Load().Inherit(c) },
	})
	n.disks.Route(r)
	n.Orders.Route(r)
	n.Membership.Route(r)
	n.checker.Route(r)
	n.Holders.Route(r)
	n.dirtyMembers.Route(r)
	n.Reporter.Route(r)
	n.casting.Route(r)
	n.Tenures.Route(r)
	n.handlers.Load().Route(r)
	return r
}

// dirtyHandler returns [Handlers.Dirty], which may be nil.
func (n *Node) dirtyHandler() dirty.Handler { return n.handlers.Load().Dirty }

// Handlers are the callbacks through which a node acts on its host. Each may be
// nil.
type Handlers struct {
	// Move performs a switchover that another member has requested.
	Move func(context.Context, switchover.Move) (switchover.Moved, error)
	// Prepare warms up the service before a switchover to this host.
	Prepare func(context.Context) error
	// Timing returns how long the holder should delay a switchover to this host
	// so that the load balancer notices it immediately. It receives the holder's
	// probe schedule and must not block.
	Timing func(switchover.Rhythm) time.Duration
	// Inherit receives the previous holder's client connections after a
	// switchover to this host. It must not block.
	Inherit func([]cluster.Connection)
	// Pause excludes this host from holding, or readmits it, at an operator's
	// request.
	Pause func(ctx context.Context, paused bool) error
	// TryStore tests from this host whether an object store is suitable for a
	// witness. It takes a few seconds.
	TryStore func(ctx context.Context, url string) error
	// Holding reports whether this host holds the VIPs. It must not block. If it
	// is nil, the lease alone decides.
	Holding func() cluster.Holding
	// Events is this host's event recorder, which other members may query.
	Events *events.Recorder
	// Dirty answers the other members' calls about what may run on this host.
	Dirty dirty.Handler
	// Route registers the calls that the caller declares itself, and makes with [Node.Peers].
	Route func(*rpc.Router)
}

// handleWith installs h for the peer RPCs and the status, with defaults for nil
// functions. It runs on every host.
func (n *Node) handleWith(h Handlers) {
	if h.Move == nil {
		h.Move = func(context.Context, switchover.Move) (switchover.Moved, error) {
			return switchover.Moved{}, rpc.ErrUnsupported
		}
	}
	if h.Prepare == nil {
		h.Prepare = func(context.Context) error { return nil }
	}
	if h.Timing == nil {
		h.Timing = func(switchover.Rhythm) time.Duration { return 0 }
	}
	if h.Inherit == nil {
		h.Inherit = func([]cluster.Connection) {}
	}
	if h.Pause == nil {
		h.Pause = func(context.Context, bool) error { return rpc.ErrUnsupported }
	}
	if h.Route == nil {
		h.Route = func(*rpc.Router) {}
	}
	if h.TryStore == nil {
		h.TryStore = func(context.Context, string) error { return rpc.ErrUnsupported }
	}
	if h.Holding == nil {
		h.Holding = func() cluster.Holding {
			l := n.Lease()
			return cluster.Holding{Held: l.Held, Term: l.Term}
		}
	}
	if h.Events == nil {
		h.Events = events.NewRecorder(nil)
	}
	n.handlers.Store(&h)
}
