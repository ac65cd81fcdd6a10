package election

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election/castingvote"
	"github.com/vipd/vipd/election/claims"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/dirtylog"
	"github.com/vipd/vipd/election/downtime"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/heartbeat"
	"github.com/vipd/vipd/election/holders"
	"github.com/vipd/vipd/election/join"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/maintenance"
	"github.com/vipd/vipd/election/member"
	"github.com/vipd/vipd/election/outdated"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/pki"
	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/election/restore"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/election/witness"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/internal/wait"
)

// Config configures a [Node]. All fields are required unless noted otherwise.
type Config struct {
	Name     string         // unique in the cluster
	Address  netip.AddrPort // this host's node IP and peer port
	Version  string
	Detect   time.Duration // 50 ms to 60 s; a member uses its cluster's instead, see [Node.SetDetect]
	Witness  bool          // votes but never holds
	Disk     datadir.Disk  // closed by the node, also when Open fails
	Machine  string        // distinguishes this machine from its clones, see [datadir.MachineID]; may be empty
	Listener net.Listener
	Dial     peerport.Dialer
	Wire     trust.Wire // secures the connections of Listener and Dial
	Left     bool       // this host has left its cluster, and joins another only on an explicit command
	Gate     lease.Gate
	Now      func() lease.Instant // CLOCK_BOOTTIME
	Alarm    heartbeat.Alarm      // times the heartbeats, see [heartbeat.Config]
	Log      *zap.Logger          // must not block
	// Store opens the object at a URL with this host's credentials, see
	// [store.Open]. If it is nil, this host cannot use an object store.
	Store func(url string) (store.Register, error)
	// Resume is the record of the process that this one has replaced; nil after any other start.
	Resume *Record
	// TimeOfDay is the clock from which a pair takes its terms; nil means [time.Now].
	TimeOfDay func() time.Time
	// Boot identifies the present boot of this host, and may be empty.
	Boot string
	Settings
}

// closeTimeout is how long [Node.Close] waits at least for a disk that completes no write.
const closeTimeout = 5 * time.Second

// ErrLeft is returned by [Node.Run] after an operator made this host leave its
// cluster. [Node.Close] then deletes the host's data, after which a new Node
// may be opened.
var ErrLeft = errors.New("this host has left the cluster")

// Node is one group on this host: its Raft log, its lease and its votes. [Open] returns the node of the default
// group, whose log also carries the state of the cluster; [Node.OpenGroup] returns that of a named group.
// Methods that concern the host, such as Join, do the same on every node.
type Node struct {
	// The parts that the daemon uses. None may be reassigned.
	Mover      *switchover.Mover
	Holders    *holders.History
	Witness    *member.StoreVote
	Membership *member.Membership
	Reporter   *fitness.Reporter
	Orders     *maintenance.Orders
	Tenures    *downtime.Tracker
	// These belong to the host, and are the same on all its nodes.
	PKI      *pki.Certificates
	Claims   *claims.Claims
	Joiner   *join.Joiner
	Roster   *member.Roster
	Outdated *outdated.Watch

	group      *group.Group
	host       *localHost
	role       role
	version    string // of this host's vipd
	store      *datadir.Store
	identity   *group.Identity
	peers      *rpc.Peers
	replicator *group.Replicator

	disks        *switchover.Disks
	casting      *castingvote.Casting
	checker      *restore.Checker
	dirtyMembers *dirtylog.Members

	handlers   atomic.Pointer[Handlers]
	applied    wait.Broadcast // sent after each change of the replicated state
	watched    wait.Signal    // wakes the one reader of [Node.Changed]
	background sync.WaitGroup // goroutines that end soon after Raft does
}

// Open closes the gate, reads the disk and starts Raft. It fails on a cloned
// machine, on a directory in use, and if the cluster knows this host at another
// address. The caller must call [Node.Run] and then [Node.Close].
func Open(cfg Config) (*Node, error) {
	cfg.closeGate()
	st := &datadir.Store{Disk: cfg.Disk}
	stored, err := loadDataDir(st, cfg)
	if err != nil {
		return nil, errors.Join(err, st.Close())
	}
	n := newDefaultGroup(cfg, stored.identity, stored.marks, stored.votes)
	if err := n.start(); err != nil {
		n.host.close()
		return nil, errors.Join(err, n.store.Close())
	}
	n.host.port.Open()
	return n, nil
}

// storedState is what the data directory holds besides the logs.
type storedState struct {
	identity datadir.Identity
	marks    restore.StoredMarks // show whether this host was restored from a backup
	votes    castingvote.Stored  // the casting votes of a pair
}

// loadDataDir reads the stored state. It also rewinds or discards the logs if an earlier run has asked for that, which
// is possible only before Raft starts.
func loadDataDir(st *datadir.Store, cfg Config) (storedState, error) {
	id, err := st.Identify(cfg.Machine)
	if err != nil {
		return storedState{}, err
	}
	if cfg.Resume != nil && string(cfg.Resume.Lease.Self) != id.ID {
		return storedState{}, errForeignRecord
	}
	if cfg.Left && !id.Left && id.Cluster == "" {
		id.Left = true
		if err := st.SetIdentity(id); err != nil {
			return storedState{}, err
		}
	}
	marks := restore.LoadMarks(st)
	votes, err := castingvote.Load(st)
	if err != nil {
		return storedState{}, err
	}
	if err := castingvote.RewindCluster(st, &id, &votes); err != nil {
		return storedState{}, err
	}
	if r := &marks.Restore; votes.Discard { // the marks may not say so yet
		r.All = true
		r.Shared = true
		r.Diverged = true
		r.Yielded = true
	}
	if marks.Restore.Discards() {
		if err := restore.DiscardLogs(st, &id, &marks, votes.Kept()); err != nil {
			return storedState{}, err
		}
	}
	if votes.Discard {
		votes.Discard = false
		if err := castingvote.Save(st, votes); err != nil {
			return storedState{}, err
		}
	}
	return storedState{identity: id, marks: marks, votes: votes}, nil
}

// Set replaces the settings and reports them to the cluster. It does not block.
func (n *Node) Set(s Settings) {
	n.group.SetSettings(s)
	n.Reporter.Wake()
	n.group.Changed.Send() // loops of unused features wait for that
}

// start creates the transport and starts Raft on top of it.
func (n *Node) start() error {
	n.group.Protocol.SetRestored(n.Restored(), "")
	// The timestamp is read only now, because the rewind of a named group's log corrects it after the node is assembled.
	// While a restore is pending, the timestamp may be of a holder in entries that this host has discarded.
	if !n.host.shared.Restore().Pending() {
		n.Tenures.LoadStamp()
	}
	layer := raftio.Layer{StreamLayer: n.peers.Port.Raft(), Timeouts: n.group}
	calls := raftio.NewTransport(layer, n.group.CallTimeout(), n.group.Log)
	calls.Crowd = n.host.shared.Crowd
	calls.Admit = n.store.Admit
	n.background.Go(calls.Serve)
	n.group.Calls = calls
	wire := n.casting.Wire(witness.Wire{Network: calls, Voter: n.Witness.Voter})
	ranking := lease.Ranking{Order: n.group.Order, Handicap: n.Reporter.CampaignDelay, Grace: n.group.Grace, Crowd: n.host.shared.Crowd}
	n.group.Guard = lease.NewGuard(wire, n.group.Protocol, n.group.View, ranking, n.host.beat, n.group.Log)
	n.group.Ballot = &lease.Ballot{StableStore: n.store, Guard: n.group.Guard}
	if resumed := n.group.Resumed.Record; resumed != nil {
		n.group.Ballot.Resume(resumed.Ballot)
	}
	var r *raft.Raft
	err := raftio.Contain(func() (err error) { // Raft panics if entries are missing
		n.role.load()
		journal := &lease.Journal{LogStore: n.group.LogStore(), Guard: n.group.Guard}
		r, err = raft.NewRaft(n.raftConfig(), n.casting.StateMachine(), journal, n.group.Ballot, n.store, n.group.Guard)
		return err
	})
	if err != nil {
		err = hint.New(fmt.Sprintf("data directory: open the log and the snapshots: %v", err), datadir.WayOut(err, cluster.RejoinHint))
		return errors.Join(err, n.group.Guard.Close())
	}
	n.store.Started()
	n.group.Raft = r
	// Raft calls the filter synchronously, so no observation is dropped.
	r.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		// Requests for pre-votes and failed heartbeats change nothing, and come most often when the host is busiest.
		switch o.Data.(type) {
		case raft.FailedHeartbeatObservation, raft.RequestPreVoteRequest:
		case raft.LeaderObservation:
			n.Reporter.Wake() // a report that has waited for a leader would otherwise be up to a second late
			n.group.Changed.Send()
		default:
			n.group.Changed.Send()
		}
		return false
	}))
	n.group.View.Attach(r)
	n.Holders.LogChangesAfter(r.CurrentTerm())
	if err := checkAddress(n.group.View.Configuration(), n.group.Self, n.group.Name, n.group.Guard.LocalAddr()); err != nil {
		return errors.Join(err, r.Shutdown().Error())
	}
	n.host.beat.Join(n.group.Info.ID, n.group.Guard, n.peers.Port.IsMute)
	return nil
}

func (n *Node) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = n.group.Self
	n.group.Protocol.Timers(c)
	c.SnapshotThreshold = snapshotThreshold
	c.TrailingLogs = trailingEntries
	c.ShutdownOnRemove = false
	c.NoLegacyTelemetry = true
	c.Logger = raftio.NewLogger(n.group.Log)
	return c
}

// Run runs the node until ctx is done, and then returns nil. It returns
// [ErrLeft] if this host has left its cluster, and [restore.ErrDiverged] after a restore.
// A disk that cannot be written does not end it.
func (n *Node) Run(ctx context.Context, h Handlers) error {
	n.handleWith(h)
	g, ctx := errgroup.WithContext(ctx)
	if n.group.Resumed.Record == nil && n.group.IsMember() && len(n.group.Candidates()) > 0 {
		n.Reporter.SetHeldBack(true)
		n.background.Go(func() { n.honourPriority(ctx) })
	}
	g.Go(func() error { return n.group.Protocol.Run(ctx, n.group.Raft, n.group.Log) })
	g.Go(func() error {
		n.resume(ctx)
		return nil
	})
	g.Go(func() error {
		n.watchLease(ctx)
		return nil
	})
	g.Go(func() error {
		n.Reporter.ReportLoop(ctx)
		return nil
	})
	g.Go(func() error {
		n.group.Watch(ctx)
		return nil
	})
	g.Go(func() error {
		n.Tenures.Run(ctx)
		return nil
	})
	g.Go(func() error {
		n.Witness.Run(ctx)
		return nil
	})
	// Some of the following goroutines write to the disk, which may hang.
	n.background.Go(func() { n.Tenures.Stamp(ctx) })
	n.background.Go(func() { n.Tenures.NoteServedAlone(ctx) })
	n.background.Go(func() { n.Reporter.KeepServiceFailed(ctx) })
	n.background.Go(func() { n.keepConnected(ctx) })
	n.background.Go(func() { n.disks.Run(ctx) })
	n.background.Go(func() { n.disks.SettleLoop(ctx) })
	n.background.Go(func() { n.passPeersAhead(ctx) })
	n.background.Go(func() { n.checker.CatchUp(ctx) })
	n.background.Go(func() { n.compactAtStart(ctx) })
	n.background.Go(func() { n.checker.CompareLogs(ctx) })
	n.background.Go(func() { n.casting.Run(ctx) })
	if n.group != n.host.shared.Cluster {
		n.background.Go(func() { n.stepDownIfCutOff(ctx) })
	} else {
		n.background.Go(func() { n.host.pairing.FollowHolder(ctx, n.Mover) })
	}
	routes := n.routes()
	n.role.run(ctx, g, &n.background, routes)
	g.Go(func() error { return rpc.Serve(ctx, n.peers.Port.Members(), routes.Certified) })
	g.Go(func() error {
		select {
		case <-ctx.Done():
			return nil
		case <-n.host.joiner.HasLeft():
			return ErrLeft
		}
	})
	return g.Wait()
}

// Part announces a graceful shutdown, so that this host does not count as
// failed, and reports the downtime after its last tenure. Call it between
// [Node.Run] and [Node.Close]. It blocks for at most 3 T or three seconds,
// whichever is shorter, and in a pair for the move of the casting vote.
func (n *Node) Part(ctx context.Context) {
	n.Reporter.ReportStopped(ctx)
	n.Tenures.FinalReport(ctx)
	n.casting.Part(ctx)
}

// Close gives up the lease, stops Raft and closes all files. If this host has
// left its cluster, it also deletes the host's data. It waits for a slow disk,
// but fails if that hangs, after which the process must exit.
func (n *Node) Close() error {
	n.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unable, Reason: "stopping"})
	n.group.StepDown(n.group.Raft.CurrentTerm(), "the group is stopping")
	closed := make(chan error, 1)
	go func() { closed <- n.shutDown() }()
	for left := closeTimeout; left > 0; left = timeLeftToClose(n.store.Speed()) {
		select {
		case err := <-closed:
			return err
		case <-time.After(left):
		}
	}
	reason := append(n.store.Trouble(), "data directory: it does not answer")[0]
	return hint.New("stopped without closing the files: "+reason,
		"check this host's disk; no data is lost, because the other members have it")
}

// timeLeftToClose returns how much longer [Node.Close] waits for a disk. It never gives up on a write that does not
// count as hung yet.
func timeLeftToClose(disk datadir.Speed) time.Duration {
	progress := disk.Last
	if !disk.Stalled.IsZero() {
		progress = disk.Stalled
	}
	return max(closeTimeout, disk.Limit) - time.Since(progress)
}

func (n *Node) shutDown() error {
	n.host.beat.Leave(n.group.Info.ID)
	n.group.Guard.End()
	end := n.group.Raft.Shutdown()
	n.store.GiveUp()
	n.peers.Port.Close() // aborts the outgoing RPCs that Raft waits for
	err := end.Error()   // closes the transport as well
	n.replicator.End()
	n.role.close()
	n.group.Guard.Drain()
	n.background.Wait()
	// This comes last, when no further reservation can follow. A term that cannot be written ends its goroutine.
	n.background.Go(func() { n.disks.Settle(math.MaxUint64) })
	n.background.Wait()
	err = errors.Join(err, n.store.Close())
	select {
	case <-n.host.joiner.HasLeft():
		err = errors.Join(err, n.role.removeData())
	default:
	}
	return err
}
