package downtime

import (
	"context"
	"errors"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/wait"
)

// Tracker is the one recorder of downtime. [Tracker.SetTenure] tells it of each change on this host, and it derives
// three records from those. All three are stored:
//
//   - runs, in which clients were served. The downtime that vipd reports is the time between two runs (runs.go).
//   - tenures, in which this host had the VIPs. The time between two is measured for the history (measure.go).
//   - sightings, which say when and why a holder's service failed (outage.go).
type Tracker struct {
	group      *group.Group
	reporter   lossReporter
	replicator *group.Replicator
	peers      *rpc.Peers
	marks      restoreWatcher
	pair       silenceWatcher
	ledger     Cache
	writing    chan struct{} // semaphore: held from reading the ledger until its successor is committed
	disk       datadir.Disk
	started    lease.Instant // when the daemon started
	stamped    datadir.Stamp // the last timestamp on disk before that; zero if there is none
	due        wait.Signal   // sent when there may be something to measure or report

	measurements outbox[cluster.Measurement] // that the leader lacks
	sightings    outbox[Sighting]            // that the log lacks

	mu      lease.Mutex // guards the fields below
	tenures []tenure    // the last ten, the newest last
	why     string      // why this host does not hold; empty if unknown
	sighted Sighting    // the last one that was queued
	runs    []ownRun    // the last ten, the newest last
	saved   Run         // the last one on disk
}

// NewTracker returns the tracker of a group.
func NewTracker(
	g *group.Group,
	replicator *group.Replicator,
	peers *rpc.Peers,
	disk datadir.Disk,
	reporter lossReporter,
	marks restoreWatcher,
	pair silenceWatcher,
) *Tracker {
	return &Tracker{
		group:      g,
		replicator: replicator,
		peers:      peers,
		disk:       disk,
		reporter:   reporter,
		marks:      marks,
		pair:       pair,
		started:    g.Now(),
		due:        wait.NewSignal(),
		writing:    make(chan struct{}, 1),
	}
}

// ContinueTenure takes over the tenure of the process that this one has replaced. Call it before [Tracker.Run].
func (w *Tracker) ContinueTenure(term uint64) {
	w.tenures = []tenure{{term: term, began: w.group.Now(), started: true, measuredBefore: true}}
}

// Wake makes [Tracker.Run] look for something to measure now. It does not block.
func (w *Tracker) Wake() { w.due.Send() }

// lossReporter knows why this host has lost its last lease.
type lossReporter interface {
	// LossReason returns the code and the text of the reason; both are empty if it is unknown.
	LossReason() (code, text string)
	// WhyLost returns only the text.
	WhyLost() string
}

// restoreWatcher knows which peers were restored from a backup.
type restoreWatcher interface {
	// HadRestoredLeader reports whether the leader of a term in a group was such a peer.
	HadRestoredLeader(g cluster.GroupInfo, term uint64) bool
}

// silenceWatcher is this host's part in a pair.
type silenceWatcher interface {
	// Silence returns for how long the other host has been silent, and whether there is a pair.
	Silence() (time.Duration, bool)
}

// transition is a moment at which this host's service has changed, and the state after it.
type transition struct {
	cluster.Tenure
	at lease.Instant
	// expired is when a lease last ran out. The gate then closed, even if this process was stalled and says so only now.
	expired lease.Instant
}

// SetTenure records whether this host now holds the VIPs. It does not block.
func (w *Tracker) SetTenure(now cluster.Tenure) {
	w.mu.Lock()
	defer w.mu.Unlock()
	t := transition{Tenure: now, expired: w.group.Protocol.LastLoss().Ended, at: w.group.Now()}
	w.noteTenure(t)
	w.noteSighting(t)
	w.noteRun(t)
	w.due.Send()
}

// Run measures and reports downtime until ctx is done.
func (w *Tracker) Run(ctx context.Context) {
	w.LoadLastRun()
	servedAlone := w.loadServedAlone()
	for {
		select {
		case <-w.due:
		case <-time.After(wait.Coalesced(time.Second)):
		case <-ctx.Done():
			return
		}
		w.noteMissedExpiry()
		w.saveOverdueRun()
		w.recordSightings(ctx) // early, since a holder whose service has failed is about to hand over
		w.measureBefore(ctx)
		w.measureAfter(ctx)
		w.flush(ctx)
		w.reportRuns(ctx, true)
		w.endLapsedRun(ctx)
		if servedAlone.Over() && w.correctEstimate(ctx, servedAlone) {
			servedAlone = Run{}
		}
	}
}

// FinalReport measures and reports one last time before shutdown. It blocks for at
// most T or one second, whichever is shorter, and as long again for a hung disk.
func (w *Tracker) FinalReport(ctx context.Context) {
	defer w.saveLastRun()
	ctx, cancel := context.WithTimeout(ctx, min(w.group.Detect(), group.BriefTimeout))
	defer cancel()
	defer w.reportRuns(ctx, false)
	for w.group.Leader() != w.group.Self && w.group.Leader() != "" && !(w.measureAfter(ctx) && w.flush(ctx)) {
		if !wait.Sleep(ctx, 5*time.Millisecond) {
			return
		}
	}
}

// The peer calls of this package. Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	apiMeasured = rpc.Command[cluster.Measurement]{Path: "/measured", Scope: rpc.PerGroup, Leader: true, Deferrable: true}
	apiLastHeld = rpc.Endpoint[uint64, lastHeld]{Path: "/lastheld", Scope: rpc.PerGroup} // before that term
	apiClock    = rpc.Endpoint[rpc.None, leaderClock]{Path: "/clock", Scope: rpc.PerGroup, Leader: true}
	apiRun      = rpc.Command[runReport]{Path: "/run", Scope: rpc.PerGroup, Leader: true, Deferrable: true}
)

// Route registers the peer calls of the group.
func (w *Tracker) Route(r *rpc.Router) {
	apiMeasured.Handle(r, w.recordMeasured)
	apiLastHeld.Handle(r, w.answerLastHeld)
	apiClock.Handle(r, w.answerClock)
	apiRun.Handle(r, w.recordRun)
}

// recordMeasured adds a member's measurement to the history.
func (w *Tracker) recordMeasured(ctx context.Context, m cluster.Measurement) error {
	switch history := w.group.Machine.State().History; {
	case history.Last().Term < m.Term:
		return errors.New("the holder of that term is not in the history yet")
	case !history.Lacks(m):
		return nil
	}
	return w.replicator.Commit(ctx, cluster.Command{Measurement: &m})
}
