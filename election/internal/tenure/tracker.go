package tenure

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/internal/downtime"
	"github.com/vipd/vipd/election/internal/group"
	"github.com/vipd/vipd/election/internal/rpc"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/outage"
	"github.com/vipd/vipd/internal/wait"
)

// Tracker measures how long the VIPs had no holder and reports that to
// the cluster. Its methods run on every host.
//
// It compares durations rather than the clocks of two hosts. The previous
// holder knows how long ago it released the VIPs, and asks the new holder how
// long it has held them; the difference is exact apart from network latency. If
// the previous holder failed, the new one uses the time of its last contact
// with it, or asks the other members if it was down itself. If all hosts were
// down, only the last timestamp on disk remains, and only that case uses a wall
// clock.
type Tracker struct {
	group      *group.Group
	reporter   lossReporter
	replicator *group.Replicator
	peers      *rpc.Peers
	marks      restoreWatcher
	pair       silenceWatcher
	ledger     downtime.Cache
	writing    chan struct{} // semaphore: held from reading the ledger until its successor is committed
	disk       datadir.Disk
	started    lease.Instant // when the daemon started
	stamped    time.Time     // the last timestamp on disk before that; zero if there is none
	due        wait.Signal   // signalled when there may be something to measure or report

	mu      lease.Mutex // guards the fields below
	tenures []tenure    // the last ten, the newest last
	why     string      // why this host does not hold; empty if unknown
	unsent  []cluster.Measurement

	sighted   outage.Sighting   // the last
	sightings []outage.Sighting // not in the log yet
	runs      []ownRun          // the last ten, the newest last
	saved     downtime.Run      // the last one on disk
}

// New returns the tracker of a group. It reads the last timestamp from the group's disk.
func New(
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
		stamped:    disk.Stamped(),
		due:        wait.NewSignal(),
		writing:    make(chan struct{}, 1),
	}
}

// IgnoreStamp makes the tracker disregard the timestamp on disk. Call it before [Tracker.Run].
func (w *Tracker) IgnoreStamp() { w.stamped = time.Time{} }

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
	HadRestoredLeader(g cluster.Group, term uint64) bool
}

// silenceWatcher is this host's part in a pair.
type silenceWatcher interface {
	// Silence returns for how long the other host has been silent, and whether there is a pair.
	Silence() (time.Duration, bool)
}

// tenure is an uninterrupted period in which this host held the VIPs.
type tenure struct {
	term           uint64
	began, ended   lease.Instant // ended is 0 while it lasts
	carried        time.Duration // for how long this host had held when it raised its term to this one
	started        bool          // the notify script has started the service
	stopping       lease.Instant // when the notify script began stopping the service; 0 if it has not
	first          bool          // the first tenure of its term
	measuredBefore bool          // the downtime before it has been measured
	measuredAfter  bool          // the downtime after it has been measured
}

// maxKept limits the number of tenures and of unsent measurements.
const maxKept = 10

// SetTenure records whether this host now holds the VIPs. It does not block.
func (w *Tracker) SetTenure(t cluster.Tenure) {
	w.mu.Lock()
	defer w.mu.Unlock()
	expired := w.group.Protocol.LastLoss().Ended
	now := w.group.Now()
	if last := w.last(); last.ended == 0 && (!t.Held || t.Term != last.term) {
		last.ended = now
		if expired > last.began { // the gate expired while this process was stalled
			last.ended = expired
		}
	}
	if !t.Held {
		w.why = cmp.Or(t.Why, w.why)
	} else {
		w.group.BoundIn.Store(t.Term)
		w.hold(t, now)
	}
	w.queueSighting(t)
	w.noteRun(t, expired, now)
	w.due.Send()
}

// last returns the last tenure, or an ended placeholder if there is none. The
// caller must hold w.mu.
func (w *Tracker) last() *tenure {
	if len(w.tenures) == 0 {
		return &tenure{ended: w.started, measuredAfter: true}
	}
	return &w.tenures[len(w.tenures)-1]
}

// hold records that this host holds the VIPs. The caller must hold w.mu.
func (w *Tracker) hold(t cluster.Tenure, now lease.Instant) {
	if last := w.last(); last.ended != 0 {
		begun := tenure{term: t.Term, began: now, first: t.Term != last.term}
		if !begun.first {
			w.add(cluster.Measurement{Term: t.Term, Again: true, Time: time.Now(), Unheld: now.Sub(last.ended), Lost: cmp.Or(w.why, w.reporter.WhyLost())})
		}
		if last.ended == now && w.group.Protocol.RaisedFrom(t.Term) == last.term {
			begun.carried = last.carried + now.Sub(last.began)
			begun.started = last.started
			begun.measuredBefore = true
		} else {
			w.group.Guard.LogSlowFailover(t.Term)
		}
		last.measuredAfter = true
		w.why = ""
		w.tenures = append(w.tenures[max(0, len(w.tenures)+1-maxKept):], begun)
	}
	switch last := w.last(); {
	case !t.Started && last.started:
		last.stopping = cmp.Or(last.stopping, now)
	case t.Started && !last.started && last.first:
		w.add(cluster.Measurement{Term: t.Term, Started: now.Sub(last.began)})
		fallthrough
	case t.Started:
		last.started = true
		last.stopping = 0
	}
}

// add queues a measurement for the leader. The caller must hold w.mu.
func (w *Tracker) add(m cluster.Measurement) {
	w.unsent = append(w.unsent[max(0, len(w.unsent)+1-maxKept):], m)
}

// Run measures and reports downtime until ctx is done.
func (w *Tracker) Run(ctx context.Context) {
	w.LoadLastRun()
	servedAlone := w.loadServedAlone()
	for {
		select {
		case <-w.due:
		case <-time.After(coalesce.Wait(time.Second)):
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
			servedAlone = downtime.Run{}
		}
	}
}

// measureDelay is how long a new holder waits after a switchover, to let the
// previous holder measure the downtime first.
const measureDelay = time.Second

// measureBefore measures the downtime before this host's tenures.
func (w *Tracker) measureBefore(ctx context.Context) {
	history := w.group.Machine.State().History
	for {
		t, found := w.nextUnmeasured(history)
		if !found {
			return
		}
		until, accuracy := w.findLastHeld(ctx, t.term)
		m := cluster.Measurement{Term: t.term, Unheld: t.began.Sub(until), Measured: accuracy}
		if accuracy == cluster.Exact {
			m.LostCode, m.Lost = w.reporter.LossReason()
		}
		w.mu.Lock()
		w.add(m)
		w.mu.Unlock()
	}
}

// nextUnmeasured returns a tenure whose preceding downtime has not been measured, and marks it as measured.
func (w *Tracker) nextUnmeasured(history cluster.History) (_ tenure, found bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.tenures {
		t := &w.tenures[i]
		at := slices.IndexFunc(history, func(c cluster.Change) bool { return c.Term == t.term })
		if t.measuredBefore || !t.first || at < 1 {
			continue
		}
		if history[at].Planned && w.group.Now().Sub(t.began) < measureDelay {
			continue
		}
		t.measuredBefore = true
		return *t, true
	}
	return tenure{}, false
}

// heldUntil returns when there last was a holder, as far as this host knows.
func (w *Tracker) heldUntil(history cluster.History) (lease.Instant, cluster.Accuracy) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range slices.Backward(history) {
		for _, t := range slices.Backward(w.tenures) {
			if t.term == c.Term {
				return cmp.Or(t.ended, w.group.Now()), cluster.Exact
			}
		}
		if at := w.group.Protocol.AliveIn(c.Term); at != 0 && !w.marks.HadRestoredLeader(w.group.Info, c.Term) {
			return at, cluster.AtMost
		}
		if c.To != w.group.Name {
			break
		}
		// This host had a lease in that term but never held, or has restarted
		// since.
	}
	if off := time.Since(w.stamped); !w.stamped.IsZero() && off > 0 {
		return w.group.Now().Add(-off), cluster.About
	}
	return w.started, cluster.AtLeast
}

// CurrentDowntime returns the current downtime, as far as this host knows.
func (w *Tracker) CurrentDowntime() time.Duration {
	until, _ := w.heldUntil(w.group.Machine.State().History)
	return max(0, w.group.Now().Sub(until))
}

// lastHeld is a member's estimate of when there last was a holder before a
// given term.
type lastHeld struct {
	Ago      time.Duration    `json:"ago"`
	Measured cluster.Accuracy `json:"measured"`
	Change   time.Time        `json:"change,omitzero"` // of the member's last change of holder before that term; none up to 0.5.0
}

// fits is false if the estimate is about a holder that h lacks, such as one that restored hosts have elected.
func (l lastHeld) fits(h cluster.History) bool {
	return l.Change.IsZero() || slices.ContainsFunc(h, func(c cluster.Change) bool { return c.Time.Equal(l.Change) })
}

// answerLastHeld answers a new holder that does not know when its predecessor
// last held.
func (w *Tracker) answerLastHeld(_ context.Context, term uint64) (lastHeld, error) {
	before := slices.DeleteFunc(slices.Clone(w.group.Machine.State().History), func(c cluster.Change) bool { return c.Term >= term })
	until, accuracy := w.heldUntil(before)
	return lastHeld{w.group.Now().Sub(until), accuracy, before.Last().Time}, nil
}

// findLastHeld returns the most accurate estimate of when the VIPs were last held before term. It asks the peers unless
// this host has heard that holder.
func (w *Tracker) findLastHeld(ctx context.Context, term uint64) (until lease.Instant, accuracy cluster.Accuracy) {
	st := w.group.Machine.State()
	next := time.Now()
	if i := slices.IndexFunc(st.History, func(c cluster.Change) bool { return c.Term >= term }); i >= 0 {
		next = st.History[i].Time
	}
	until = w.started
	accuracy = cluster.AtLeast
	consider := func(l lastHeld) {
		at := w.group.Now().Add(-l.Ago)
		if l.Measured == cluster.About && l.Ago <= time.Since(next) { // a timestamp from the time of a later holder
			return
		}
		if l.Measured.Betters(accuracy) || (l.Measured == accuracy && at > until) {
			until = at
			accuracy = l.Measured
		}
	}
	own, _ := w.answerLastHeld(ctx, term) // it never fails
	consider(own)
	if accuracy.Betters(cluster.About) {
		return until, accuracy
	}
	for _, m := range st.Members {
		if m.ID == string(w.group.Self) || m.Address == cluster.StoredAddress {
			continue
		}
		if l, err := w.ask(ctx, m, term); err == nil && l.fits(st.History) {
			consider(l)
		}
	}
	return until, accuracy
}

func (w *Tracker) ask(ctx context.Context, m cluster.Member, term uint64) (lastHeld, error) {
	ctx, cancel := context.WithTimeout(ctx, group.BriefTimeout)
	defer cancel()
	return apiLastHeld.Call(ctx, w.peers, m.Address, term)
}

// stampInterval is how often a member records on disk that there is a holder.
const stampInterval = time.Minute

// Stamp records on disk that there is a holder, periodically and when ctx is
// done. It is the only evidence left after all hosts were down.
func (w *Tracker) Stamp(ctx context.Context) {
	for running := true; running; {
		running = wait.Sleep(ctx, stampInterval)
		if len(w.group.Machine.State().History) == 0 || w.CurrentDowntime() > w.group.Detect() {
			continue
		}
		if err := w.disk.Stamp(); err != nil {
			w.group.Log.Debug("cannot record the time on disk", zap.Error(err))
		}
	}
}

// maxExactTenure is the longest time that the new holder may have held for the
// measurement to count as exact. Clocks drift by up to 0.1 ms per second, which
// amounts to 30 ms by then.
const maxExactTenure = 5 * time.Minute

// measureAfter measures the downtime after this host's last tenure. It returns true
// if nothing is left to measure under the current leader.
func (w *Tracker) measureAfter(ctx context.Context) bool {
	w.mu.Lock()
	last := *w.last()
	w.mu.Unlock()
	if last.measuredAfter || last.ended == 0 {
		return true
	}
	if w.group.Leader() == w.group.Self {
		return false
	}
	l, err := rpc.LeadCall.CallLeader(ctx, w.peers, rpc.None{})
	if err != nil || !l.Holding.Held || l.Term <= last.term {
		return errors.Is(err, rpc.ErrLegacyPeer) // release 0.1.0 does not report how long it has held
	}
	if l.Term > last.term+1 && w.group.Raft.AppliedIndex() < l.Commit {
		return false // another host may have held in between
	}
	m := cluster.Measurement{Term: l.Term, After: last.term}
	m.LostCode, m.Lost = w.reporter.LossReason()
	if last.stopping != 0 {
		m.Stopping = last.ended.Sub(last.stopping)
	}
	if next := w.group.Machine.State().History.Successor(last.term); next.Term != 0 && next.Term < l.Term {
		m.Term = next.Term // that host no longer holds, so only the reason can be reported
	} else if l.Holding.For < maxExactTenure {
		m.Unheld = w.group.Now().Add(-l.Holding.For).Sub(last.ended)
		m.Measured = cluster.Exact
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if now := w.last(); now.began == last.began && !now.measuredAfter {
		now.measuredAfter = true
		w.add(m)
	}
	return true
}

// flush sends the queued measurements to the leader. It returns true if the
// leader has all that it can record.
func (w *Tracker) flush(ctx context.Context) bool {
	for {
		w.mu.Lock()
		queue := slices.Clone(w.unsent)
		w.mu.Unlock()
		if len(queue) == 0 {
			return true
		}
		if err := apiMeasured.CallLeader(ctx, w.peers, queue[0]); err != nil {
			w.group.Log.Debug("the downtime is not recorded in the cluster yet", zap.Error(err))
			return errors.Is(err, rpc.ErrLegacyPeer)
		}
		w.mu.Lock()
		w.unsent = slices.DeleteFunc(w.unsent, func(m cluster.Measurement) bool { return m == queue[0] })
		w.mu.Unlock()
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
