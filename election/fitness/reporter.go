package fitness

import (
	"context"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/wait"
)

// The peer calls of this package. Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	ReportCall = rpc.Command[cluster.Member]{Path: "/report", Scope: rpc.PerGroup, Leader: true, Timeout: rpc.RetryTimeout}
)

// Reporter reports this host's state to the cluster. Its methods run on every
// host.
type Reporter struct {
	group      *group.Group
	member     cluster.Member // the static part of this host's record
	store      *datadir.Store
	identity   *group.Identity
	peers      *rpc.Peers
	replicator *group.Replicator
	vote       castingVote
	due        wait.Signal // signalled when the report has changed

	failureChanged wait.Signal // see stored.go

	applying  lease.Mutex // serializes ApplyFitness
	unmanaged atomic.Bool

	mu        sync.Mutex
	condition Condition
	repaired  uint64 // see [cluster.Member]
	reach     cluster.Reach
	noService string
	cutOff    bool   // see [Reporter.SetCutOff]
	heldBack  bool   // see [Reporter.SetHeldBack]
	successor string // see SetSpread, like coldStart
	coldStart bool
	cloud     *cluster.Cloud // nil until SetCloud or [Reporter.restoreCloud] is called
}

// castingVote is the casting vote of a pair in the reporter's group.
type castingVote interface {
	// SetEligible is called before this host's eligibility takes effect in the lease.
	SetEligible(eligible bool)
	// WhyReleased returns why this host has given up its last lease to its peer, or "" if it has not.
	WhyReleased() string
}

// New returns a reporter whose host is ineligible until the first call of SetCondition. member has the fields of the
// host's record that never change. The caller must call [Reporter.Connect] before any other method.
func New(g *group.Group, replicator *group.Replicator, peers *rpc.Peers, member cluster.Member) *Reporter {
	return &Reporter{
		group:          g,
		member:         member,
		store:          g.Data,
		identity:       g.Host.Identity,
		peers:          peers,
		replicator:     replicator,
		due:            wait.NewSignal(),
		failureChanged: wait.NewSignal(),
		condition:      Condition{Fitness: lease.Unable, Reason: "just started", Priority: cluster.DefaultPriority},
	}
}

// Connect gives the reporter the casting vote, which is built later because it reads the reports.
func (r *Reporter) Connect(vote castingVote) { r.vote = vote }

// Route registers the peer call that the leader answers.
func (r *Reporter) Route(router *rpc.Router) { ReportCall.Handle(router, r.recordReport) }

// Wake makes [Reporter.ReportLoop] compare this host's record with the cluster's now. It does not block.
func (r *Reporter) Wake() { r.due.Send() }

// Send asks the leader to replace a member's record. It blocks for one commit.
func (r *Reporter) Send(ctx context.Context, m cluster.Member) error {
	return ReportCall.CallLeader(ctx, r.peers, m)
}

// SetUnmanaged tells the cluster whether vipd leaves the service alone on this host.
func (r *Reporter) SetUnmanaged(unmanaged bool) {
	r.unmanaged.Store(unmanaged)
	r.due.Send()
}

// SetCondition sets this member's eligibility and health, and reports them to
// the cluster. Long reasons are truncated.
func (r *Reporter) SetCondition(c Condition) {
	if r.member.Witness {
		c.Fitness = lease.Unable
		c.Reason = "a witness"
	}
	c.Reason = cluster.Brief(c.Reason)
	c.Checks = cluster.BriefChecks(c.Checks)
	c.StopFailure = cluster.Brief(c.StopFailure)
	term := r.group.View.Term()
	r.mu.Lock()
	if c.ServiceFailed != r.condition.ServiceFailed {
		r.failureChanged.Send()
	}
	if r.condition.ServiceFailed && !c.ServiceFailed {
		r.repaired = term
	}
	r.condition = c
	r.mu.Unlock()
	r.store.SetUrgent(c.isFailing() && r.group.View.Leading(term))
	r.ApplyFitness()
}

// ApplyFitness passes the condition on to the lease protocol and the cluster.
func (r *Reporter) ApplyFitness() {
	r.applying.Lock()
	defer r.applying.Unlock()
	r.mu.Lock()
	fitness := r.condition.Fitness
	cutOff := r.cutOff
	eligible := fitness != lease.Unable // otherwise the caller of SetCondition removes the VIPs
	if r.heldBack {
		fitness = min(fitness, lease.Unwell)
	}
	r.mu.Unlock()
	if cutOff {
		fitness = lease.Unable
	}
	r.vote.SetEligible(eligible)
	r.group.Protocol.SetFitness(fitness)
	r.due.Send()
}

// SetCutOff makes this host ineligible while it cannot reach the leader of the cluster, or ends that.
func (r *Reporter) SetCutOff(cutOff bool) {
	r.mu.Lock()
	r.cutOff = cutOff
	r.mu.Unlock()
	r.ApplyFitness()
}

// SetHeldBack keeps this host from acquiring a lease while it looks for a member with a higher priority, or ends that.
func (r *Reporter) SetHeldBack(heldBack bool) {
	r.mu.Lock()
	r.heldBack = heldBack
	r.mu.Unlock()
	r.ApplyFitness()
}

// SetReach tells the cluster this host's part in the end-to-end check. The caller must not change it afterwards.
func (r *Reporter) SetReach(reach cluster.Reach) {
	r.mu.Lock()
	changed := !reflect.DeepEqual(r.reach, reach)
	r.reach = reach
	r.mu.Unlock()
	if changed {
		r.due.Send()
	}
}

// SetNoService tells the cluster why clients would not be served if this host took over; see [cluster.Member].
func (r *Reporter) SetNoService(why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	why = cluster.Brief(why)
	if why != r.noService {
		r.noService = why
		r.due.Send()
	}
}

// SetCloud reports this host's view of the cloud's scheduled events. Until the
// first call, the cluster keeps what this host reported before its restart.
func (r *Reporter) SetCloud(c cluster.Cloud) {
	r.mu.Lock()
	r.cloud = &c
	r.mu.Unlock()
	r.due.Send()
}

// restoreCloud fetches from the leader the cloud state that this host reported before
// its restart, which the local state does not have yet.
func (r *Reporter) restoreCloud(ctx context.Context) error {
	if r.KnowsCloud() {
		return nil
	}
	l, err := r.peers.AskLeader(ctx)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cloud == nil {
		r.cloud = &l.Caller.Cloud
	}
	return nil
}

// KnowsCloud reports whether the cloud's scheduled events are known, from [Reporter.SetCloud] or from the leader.
func (r *Reporter) KnowsCloud() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cloud != nil
}

// HasTurn reports whether this host has the maintenance lock, see
// [cluster.Cloud].
func (r *Reporter) HasTurn() bool {
	me, _ := r.group.Machine.State().Member(string(r.group.Self))
	return me.Cloud.Turn
}

// Reported returns this host's current member record.
func (r *Reporter) Reported() cluster.Member { return r.record(r.group.Restored()) }

// AfterTakeover returns the record that this host of a pair would have after a takeover, which ends the wait of a
// restored log for its peer's. A log that was discarded still has to catch up.
func (r *Reporter) AfterTakeover() cluster.Member {
	return r.record(r.group.Restored() && r.group.Host.Restore().Yielded)
}

func (r *Reporter) record(restored bool) cluster.Member {
	disk := r.diskFitness()
	trouble := r.store.Trouble()
	id := r.identity.Get()
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.condition.Of(r.member)
	s := r.group.Settings.Load()
	m.Addresses = s.Addresses
	m.Grace = s.Grace
	m.Reach = r.reach
	m.NoService = r.noService
	m.NoAddress = s.NoAddress
	m.Successor = r.successor
	m.ColdStart = r.coldStart
	m.Unmanaged = r.unmanaged.Load()
	known, _ := r.group.Machine.State().Member(string(r.group.Self))
	m.Repaired = max(r.repaired, known.Repaired)
	m.Cloud = known.Cloud
	if r.cloud != nil {
		m.Cloud = *r.cloud
	}
	m.Able = m.Able && disk != lease.Unable
	m.Groups = r.group.Role.ReportedGroups()
	if id.Credentials != nil {
		m.Authority = id.Credentials.Authority()
	}
	if r.cutOff {
		m.Able = false
		m.Healthy = false
		m.Excluded = false
		m.Reason = diag.CutOff
	}
	if restored {
		m.Able = false
		m.Healthy = false
		m.Excluded = false
		m.Reason = "was restored from a backup and has not caught up"
	}
	if restored && r.group.Host.Restore().Yielded {
		m.Reason = "has not caught up since the takeover"
	}
	if len(trouble) > 0 {
		m.Healthy = false
		m.Excluded = false
		m.Reason = cluster.Brief(trouble[0])
	}
	return m
}

// diskFitness returns the best fitness that the disk allows this member.
func (r *Reporter) diskFitness() lease.Fitness {
	switch c := r.store.Condition(); {
	case c.Hangs:
		return lease.Unable
	case c.Trouble != "":
		return lease.Unwell
	}
	return lease.Ready
}

// ReportStopped reports a graceful shutdown to the cluster. It blocks for at most T or
// one second, whichever is shorter.
func (r *Reporter) ReportStopped(ctx context.Context) {
	if r.group.Leader() == r.group.Self || !r.group.IsMember() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, min(r.group.Detect(), group.BriefTimeout))
	defer cancel()
	me := r.Reported()
	me.Able = false
	me.Healthy = false
	me.Stopped = true
	me.Reason = "vipd was stopped there"
	if err := ReportCall.CallLeader(ctx, r.peers, me); err != nil {
		r.group.Log.Debug("the others are not told that this host was stopped", zap.Error(err))
	}
}

// ReportLoop sends this host's record to the leader whenever the replicated
// one differs, and whenever members join or change their version.
func (r *Reporter) ReportLoop(ctx context.Context) {
	var last sentReport
	for {
		select {
		case <-r.due:
		case <-time.After(wait.Coalesced(time.Second)):
		case <-ctx.Done():
			return
		}
		if r.restoreCloud(ctx) != nil {
			continue // there is nobody to report to
		}
		if !r.nextReport().needsSending(last) || !r.group.IsMember() {
			continue
		}
		end := r.group.AwaitReportTurn(ctx)
		next := r.nextReport() // the record may have changed during the wait
		err := ReportCall.CallLeader(ctx, r.peers, next.me)
		end()
		if err != nil {
			r.group.Log.Debug("the cluster does not know this host's state yet", zap.Error(err))
			continue
		}
		last = next
	}
}

// nextReport returns the report that this host would send now.
func (r *Reporter) nextReport() sentReport {
	me := r.Reported()
	st := r.group.Machine.State()
	known, _ := st.Member(me.ID)
	return sentReport{me, known, st.Versions(), r.group.Now()}
}

// sentReport is a record that this host sent, along with the replicated record at
// that time.
type sentReport struct {
	me, known cluster.Member
	versions  string
	at        lease.Instant
}

// reportRetryInterval is how often a host repeats a report that the cluster did
// not fully apply. A leader drops a duplicate name, and any fields from a newer
// version.
const reportRetryInterval = 10 * time.Second

func (r sentReport) needsSending(last sentReport) bool {
	switch {
	case r.versions != last.versions:
		return true
	case reflect.DeepEqual(r.known, r.me):
		return false
	}
	return !reflect.DeepEqual(r.me, last.me) || !reflect.DeepEqual(r.known, last.known) || r.at.Sub(last.at) >= reportRetryInterval
}

// SetSpread tells the cluster [cluster.Member.Successor] and [cluster.Member.ColdStart] of this member.
func (r *Reporter) SetSpread(successor string, coldStart bool) {
	r.mu.Lock()
	changed := r.successor != successor || r.coldStart != coldStart
	r.successor = successor
	r.coldStart = coldStart
	r.mu.Unlock()
	if changed {
		r.due.Send()
	}
}

// recordReport commits a member's report about itself. It runs on the leader.
func (r *Reporter) recordReport(ctx context.Context, m cluster.Member) error {
	if s, _, known := r.group.Find(m.ID); !known || string(s.ID) != m.ID {
		return cluster.UnknownMember(m.ID)
	}
	if err := m.Check(); err != nil {
		return err
	}
	st := r.group.Machine.State()
	known, _ := st.Member(m.ID)
	if _, taken := st.Namesake(m); taken && known.Name != "" { // the history and hold-down are keyed by name
		m.Name = known.Name
		if reflect.DeepEqual(known, m) {
			return nil
		}
	}
	return r.replicator.Commit(ctx, cluster.Command{Member: &m})
}
