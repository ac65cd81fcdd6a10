package election

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/eventquery"
	"github.com/vipd/vipd/election/internal/lineage"
	"github.com/vipd/vipd/events"
	"github.com/vipd/vipd/internal/dirty"
)

// The peer RPCs. Paths and bodies are the wire format, which must stay
// compatible with earlier releases.

// RPCs from hosts that are not members yet.
//
//nolint:gochecknoglobals // never changed
var (
	apiCluster        = endpoint[none, clusterInfo]{path: "/cluster", callers: certified | uncertified}
	apiBootstrapState = endpoint[none, bootstrapState]{path: "/forming", callers: uncertified}
	apiEnrol          = endpoint[enrolRequest, enrolResponse]{path: "/enrol", callers: uncertified, leader: true}
	apiJoin           = endpoint[cluster.Member, joinResponse]{path: "/join", callers: certified, leader: true, timeout: noTimeout}
)

// Cluster-wide RPCs between members.
//
//nolint:gochecknoglobals // never changed
var (
	apiRemove    = command[string]{path: "/remove", leader: true, timeout: noTimeout} // a name or an ID
	apiRemovable = command[string]{path: "/removable", leader: true}                  // the same, as a dry run
	apiLeave     = command[string]{path: "/leave", leader: true, timeout: noTimeout}  // the caller's ID
	apiRemoved   = command[raft.ServerID]{path: "/removed"}                           // the recipient's ID

	apiMarks = endpoint[markCall, markReport]{path: "/marks", callers: certified, timeout: retryTimeout, survivesElection: true}

	apiToken  = endpoint[tokenRequest, newToken]{path: "/token", leader: true}
	apiRevoke = command[string]{path: "/revoke", leader: true} // the token's ID
	apiRotate = command[string]{path: "/rotate", leader: true} // the fingerprint of the CA to replace

	// The response has the disputed addresses by [cluster.Dispute.Places].
	apiClaim = endpoint[cluster.Claim, map[string][]string]{
		path: "/claim", leader: true, timeout: retryTimeout, detour: true,
	}

	apiSetDetect     = command[time.Duration]{path: "/detect/set", leader: true, timeout: noTimeout}
	apiDetect        = endpoint[none, cluster.Timing]{path: "/detect", leader: true}
	apiDetectStep    = endpoint[none, hostTiming]{path: "/detect/step", survivesElection: true}
	apiDetectApplied = endpoint[none, uint64]{path: "/detect/applied"} // see [timing.answerEarlierLeader]
	apiRaftDetect    = command[time.Duration]{path: "/detect/raft", survivesElection: true}

	apiWitness       = endpoint[none, cluster.WitnessStatus]{path: "/witness"}
	apiTryStore      = command[string]{path: "/witness/try", timeout: noTimeout}               // the store's URL
	apiAddWitness    = command[string]{path: "/witness/add", leader: true, timeout: noTimeout} // the store's URL
	apiReadWitness   = command[cluster.Witness]{path: "/witness/read"}
	apiRemoveWitness = command[none]{path: "/witness/remove", leader: true, timeout: noTimeout}
)

// Per-group RPCs between members.
//
//nolint:gochecknoglobals // never changed
var (
	apiHandOver = endpoint[Move, Moved]{path: "/handover", scope: perGroup, leader: true, timeout: noTimeout, survivesElection: true}
	apiReady    = endpoint[none, cluster.Member]{path: "/ready", scope: perGroup} // release 0.1.0 answers {}
	apiPrepare  = command[none]{path: "/prepare", scope: perGroup, timeout: noTimeout}
	apiTiming   = endpoint[Rhythm, time.Duration]{path: "/timing", scope: perGroup}
	apiInherit  = command[[]cluster.Connection]{path: "/inherit", scope: perGroup}

	apiRestart = command[none]{path: "/restart", scope: perGroup}
	apiPause   = command[bool]{path: "/pause", scope: perGroup, survivesElection: true} // false resumes
	apiFreeze  = command[cluster.Freeze]{path: "/freeze", scope: perGroup, leader: true}
	apiThaw    = command[none]{path: "/thaw", scope: perGroup, leader: true}
	apiAppoint = command[cluster.Appointment]{path: "/appoint", scope: perGroup, leader: true}
	apiDrill   = endpoint[DrillCall, DrillAnswer]{path: "/drill", scope: perGroup, survivesElection: true}
	apiDrilled = command[cluster.Drill]{path: "/drilled", scope: perGroup, leader: true}

	apiServers = endpoint[none, []raft.Server]{path: "/servers", scope: perGroup, leader: true}

	apiLog = endpoint[none, lineage.Log]{path: "/log", scope: perGroup, leader: true}

	apiUnstopped = command[cluster.Holder]{path: "/unstopped", scope: perGroup, leader: true}

	apiReport   = command[cluster.Member]{path: "/report", scope: perGroup, leader: true, timeout: retryTimeout}
	apiLead     = endpoint[none, cluster.LeaderView]{path: "/lead", scope: perGroup, leader: true}
	apiContacts = endpoint[none, map[string]time.Duration]{path: "/contacts", scope: perGroup} // see askLegacyLeader
	apiEvents   = endpoint[eventquery.Query, eventquery.Response]{path: "/events", scope: perGroup, survivesElection: true}
	apiMeasured = command[cluster.Measurement]{path: "/measured", scope: perGroup, leader: true, deferrable: true}
	apiLastHeld = endpoint[uint64, lastHeld]{path: "/lastheld", scope: perGroup} // before that term
)

// clusterInfo describes the cluster to a host that wants to join.
type clusterInfo struct {
	Cluster string          `json:"cluster"`
	Detect  time.Duration   `json:"detect"`
	Voters  []raft.ServerID `json:"voters"`
}

// joinResponse is the response to a join request.
type joinResponse struct {
	Waiting bool `json:"waiting"` // the new member stays a non-voter until a third host joins
}

var errUnsupported = errors.New("this host does not do that")

// route registers the cluster-wide RPCs.
func (h *localHost) route(r *router) {
	admin := witnessAdmin{h.voter, h.roster}
	apiCluster.handle(r, func(context.Context, none) (clusterInfo, error) {
		return clusterInfo{Cluster: h.identity.get().Cluster, Detect: h.cluster.detect(), Voters: h.cluster.view.Voters()}, nil
	})
	apiBootstrapState.handle(r, h.bootstrap.answer)
	apiEnrol.handle(r, h.pki.registrar.enrol)
	apiJoin.handle(r, h.roster.admit)
	apiRemove.handle(r, h.roster.remove)
	apiRemovable.handle(r, func(_ context.Context, who string) error {
		_, _, err := h.roster.removable(who)
		return err
	})
	apiLeave.handle(r, h.roster.leave)
	apiRemoved.handle(r, func(_ context.Context, id raft.ServerID) error { return h.handleRemoved(id) })
	apiMarks.handle(r, h.marks.answer)
	apiPair.handle(r, h.pairing.answer)
	apiToken.handle(r, h.pki.registrar.makeToken)
	apiRevoke.handle(r, h.pki.registrar.revoke)
	apiRotate.handle(r, h.pki.registrar.beginRotation)
	apiClaim.handle(r, h.claims.record)
	apiSetDetect.handle(r, h.roster.changeDetect)
	apiDetect.handle(r, func(ctx context.Context, _ none) (cluster.Timing, error) { return h.roster.settledTiming(ctx) })
	apiDetectStep.handle(r, func(context.Context, none) (hostTiming, error) {
		return hostTiming{Latest: h.latestTiming(), Applied: *h.timing.applied.Load()}, nil
	})
	apiDetectApplied.handle(r, h.timing.answerEarlierLeader)
	apiRaftDetect.handle(r, h.timing.handleRaftDetect)
	apiReadiness.handle(r, h.answerReadiness)
	h.dirty.route(r)
	r.members.Handle("POST "+detourPath, h.cluster.serveDetour(h.dial))
	apiConnect.handle(r, h.answerConnect)
	apiWitness.handle(r, func(context.Context, none) (cluster.WitnessStatus, error) { return h.voter.Status(), nil })
	apiTryStore.handle(r, func(ctx context.Context, at string) error { return h.handlers.Load().TryStore(ctx, at) })
	apiAddWitness.handle(r, admin.addWitness)
	apiReadWitness.handle(r, h.voter.answerRead)
	apiRemoveWitness.handle(r, admin.removeWitness)
}

// routes returns the handlers of this node.
func (n *Node) routes() *router {
	r := newRouter(n.raftGroup)
	n.role.route(r)
	apiHandOver.handle(r, func(ctx context.Context, m Move) (Moved, error) { return n.handlers.Load().Move(ctx, m) })
	apiReady.handle(r, n.Mover.answerReady)
	apiPrepare.handle(r, func(ctx context.Context, _ none) error { return n.handlers.Load().Prepare(ctx) })
	apiTiming.handle(r, func(_ context.Context, of Rhythm) (time.Duration, error) { return n.handlers.Load().Timing(of), nil })
	apiInherit.handle(r, func(_ context.Context, c []cluster.Connection) error {
		n.handlers.Load().Inherit(c)
		return nil
	})
	apiRestart.handle(r, n.handleRestart)
	apiPause.handle(r, n.handlePause)
	apiFreeze.handle(r, func(ctx context.Context, f cluster.Freeze) error { return n.membership.commitFreeze(ctx, &f) })
	apiThaw.handle(r, func(ctx context.Context, _ none) error { return n.membership.commitFreeze(ctx, nil) })
	apiAppoint.handle(r, func(ctx context.Context, a cluster.Appointment) error {
		return n.replicator.commit(ctx, cluster.Command{Appoint: &a})
	})
	apiDrill.handle(r, func(ctx context.Context, c DrillCall) (DrillAnswer, error) { return n.handlers.Load().Drill(ctx, c) })
	apiDrilled.handle(r, func(ctx context.Context, d cluster.Drill) error {
		return n.replicator.commit(ctx, cluster.Command{Drill: &d})
	})
	apiServers.handle(r, n.membership.settledServers)
	apiLog.handle(r, n.answerLog)
	apiUnstopped.handle(r, n.Holders.recordUnstopped)
	n.dirtyMembers().route(r)
	apiReport.handle(r, n.membership.recordReport)
	apiLead.handle(r, n.answerLead)
	apiContacts.handle(r, n.answerContacts)
	apiEvents.handle(r, func(_ context.Context, q eventquery.Query) (eventquery.Response, error) {
		return n.localEvents(q), nil
	})
	apiHalt.handle(r, n.Maintenance().commitHalt)
	apiMeasured.handle(r, n.Holders.recordMeasured)
	apiSplit.handle(r, n.Holders.recordSplit)
	apiLastHeld.handle(r, n.downtimeTracker.answerLastHeld)
	apiClock.handle(r, n.downtimeTracker.answerClock)
	apiRun.handle(r, n.downtimeTracker.recordRun)
	return r
}

// Handlers are the callbacks through which a node acts on its host. Each may be
// nil.
type Handlers struct {
	// Move performs a switchover that another member has requested.
	Move func(context.Context, Move) (Moved, error)
	// Prepare warms up the service before a switchover to this host.
	Prepare func(context.Context) error
	// Timing returns how long the holder should delay a switchover to this host
	// so that the load balancer notices it immediately. It receives the holder's
	// probe schedule and must not block.
	Timing func(Rhythm) time.Duration
	// Inherit receives the previous holder's client connections after a
	// switchover to this host. It must not block.
	Inherit func([]cluster.Connection)
	// Pause excludes this host from holding, or readmits it, at an operator's
	// request.
	Pause func(ctx context.Context, paused bool) error
	// Drill performs this host's part in a drill.
	Drill func(context.Context, DrillCall) (DrillAnswer, error)
	// TryStore tests from this host whether an object store is suitable for a
	// witness. It takes a few seconds.
	TryStore func(ctx context.Context, url string) error
	// Holding reports whether this host holds the VIPs. It must not block. If it
	// is nil, the lease alone decides.
	Holding func() cluster.Holding
	// Events is this host's event recorder, which other members may query.
	Events *events.Recorder
	// Verifier answers the other members' tests of failover readiness.
	Verifier Verifier
	// Dirty answers the other members' calls about what may run on this host.
	Dirty dirty.Handler
}

// handleWith installs h for the peer RPCs and the status, with defaults for nil
// functions. It runs on every host.
func (n *Node) handleWith(h Handlers) {
	if h.Move == nil {
		h.Move = func(context.Context, Move) (Moved, error) { return Moved{}, errUnsupported }
	}
	if h.Prepare == nil {
		h.Prepare = func(context.Context) error { return nil }
	}
	if h.Timing == nil {
		h.Timing = func(Rhythm) time.Duration { return 0 }
	}
	if h.Inherit == nil {
		h.Inherit = func([]cluster.Connection) {}
	}
	if h.Pause == nil {
		h.Pause = func(context.Context, bool) error { return errUnsupported }
	}
	if h.Drill == nil {
		h.Drill = func(context.Context, DrillCall) (DrillAnswer, error) { return DrillAnswer{}, errUnsupported }
	}
	if h.TryStore == nil {
		h.TryStore = func(context.Context, string) error { return errUnsupported }
	}
	if h.Holding == nil {
		h.Holding = func() cluster.Holding { l := n.Lease(); return cluster.Holding{Held: l.Held, Term: l.Term} }
	}
	if h.Events == nil {
		h.Events = events.NewRecorder(nil)
	}
	n.handlers.Store(&h)
}
