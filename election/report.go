package election

import (
	"context"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/diag"
)

// Condition is the health and priority that a host reports to its cluster.
type Condition struct {
	Fitness  lease.Fitness
	Reason   string // why Fitness is not Ready
	Priority int    // 1 to 254, including the check weights; higher is preferred
	Base     int    // the priority without the check weights
	Preempt  bool   // this host takes over from a holder of lower priority
	Paused   bool   // an operator has excluded this host from holding
	Checks   []cluster.Check

	// See [cluster.Member].
	StopFailure   string
	Excluded      bool
	ServiceFailed bool
	SlowHook      string
	RetryAt       int64
}

// Of returns m updated with c.
func (c Condition) Of(m cluster.Member) cluster.Member {
	m.Able, m.Healthy, m.Reason = c.Fitness != lease.Unable, c.Fitness == lease.Ready, c.Reason
	m.Priority, m.Base, m.Preempt, m.Paused, m.Checks = c.Priority, c.Base, c.Preempt, c.Paused, c.Checks
	m.StopFailure, m.Excluded, m.ServiceFailed, m.SlowHook = c.StopFailure, c.Excluded, c.ServiceFailed, c.SlowHook
	m.RetryAt = c.RetryAt
	return m
}

// Equal reports whether c and o are identical.
func (c Condition) Equal(o Condition) bool { return reflect.DeepEqual(c, o) }

// reporter reports this host's state to the cluster. Its methods run on every
// host.
type reporter struct {
	*raftGroup
	member   cluster.Member // the static part of this host's record
	store    *datadir.Store
	identity *ownIdentity
	peers    *peers
	due      chan struct{} // signalled when the report has changed

	failureChanged chan struct{} // see service_failed.go

	applying  lease.Mutex // serializes applyFitness
	unmanaged atomic.Bool

	mu        sync.Mutex
	condition Condition
	reach     cluster.Reach
	noService string
	cutOff    bool   // see cut_off.go
	heldBack  bool   // see cold_start.go
	successor string // see SetSpread, like coldStart
	coldStart bool
	cloud     *cluster.Cloud // nil until SetCloud or [reporter.restoreCloud] is called
}

// SetCondition sets this member's eligibility and health, and reports them to
// the cluster. Long reasons are truncated.
func (r *reporter) SetCondition(c Condition) {
	if r.member.Witness {
		c.Fitness, c.Reason = lease.Unable, "a witness"
	}
	c.Reason, c.Checks = cluster.Brief(c.Reason), cluster.BriefChecks(c.Checks)
	c.StopFailure = cluster.Brief(c.StopFailure)
	r.mu.Lock()
	if c.ServiceFailed != r.condition.ServiceFailed {
		signal(r.failureChanged)
	}
	r.condition = c
	r.mu.Unlock()
	r.applyFitness()
}

// applyFitness passes the condition on to the lease protocol and the cluster. A member whose log is full gets
// no lease: Raft would depose it at once, and each election would start and stop the service.
func (r *reporter) applyFitness() {
	r.applying.Lock()
	defer r.applying.Unlock()
	r.mu.Lock()
	fitness, cutOff := r.condition.Fitness, r.cutOff
	eligible := fitness != lease.Unable // otherwise the caller of SetCondition removes the VIPs
	if r.heldBack {
		fitness = min(fitness, lease.Unwell)
	}
	r.mu.Unlock()
	if cutOff || r.store.Full() {
		fitness = lease.Unable
	}
	r.casting.setEligible(eligible)
	r.protocol.SetFitness(fitness)
	signal(r.due)
}

func (r *reporter) setCutOff(cutOff bool) {
	r.mu.Lock()
	r.cutOff = cutOff
	r.mu.Unlock()
	r.applyFitness()
}

func (r *reporter) setHeldBack(heldBack bool) {
	r.mu.Lock()
	r.heldBack = heldBack
	r.mu.Unlock()
	r.applyFitness()
}

// SetReach tells the cluster this host's part in the end-to-end check. The caller must not change it afterwards.
func (r *reporter) SetReach(reach cluster.Reach) {
	r.mu.Lock()
	changed := !reflect.DeepEqual(r.reach, reach)
	r.reach = reach
	r.mu.Unlock()
	if changed {
		signal(r.due)
	}
}

// SetNoService tells the cluster why clients would not be served if this host took over; see [cluster.Member].
func (r *reporter) SetNoService(why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if why = cluster.Brief(why); why != r.noService {
		r.noService = why
		signal(r.due)
	}
}

// SetCloud reports this host's view of the cloud's scheduled events. Until the
// first call, the cluster keeps what this host reported before its restart.
func (r *reporter) SetCloud(c cluster.Cloud) {
	r.mu.Lock()
	r.cloud = &c
	r.mu.Unlock()
	signal(r.due)
}

// restoreCloud fetches from the leader the cloud state that this host reported before
// its restart, which the local state does not have yet.
func (r *reporter) restoreCloud(ctx context.Context) error {
	if r.knowsCloud() {
		return nil
	}
	l, err := r.peers.askLeader(ctx)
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

func (r *reporter) knowsCloud() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cloud != nil
}

// HasTurn reports whether this host has the maintenance lock, see
// [cluster.Cloud].
func (r *reporter) HasTurn() bool {
	me, _ := r.machine.State().Member(string(r.self))
	return me.Cloud.Turn
}

// reported returns this host's current member record.
func (r *reporter) reported() cluster.Member {
	disk, trouble, id := r.diskFitness(), r.store.Trouble(), r.identity.get()
	restored := r.Restored()
	r.mu.Lock()
	defer r.mu.Unlock()
	m, s := r.condition.Of(r.member), r.settings.Load()
	m.Addresses, m.Grace, m.Reach, m.NoService = s.Addresses, s.Grace, r.reach, r.noService
	m.NoAddress, m.Successor, m.ColdStart = s.NoAddress, r.successor, r.coldStart
	m.Unmanaged = r.unmanaged.Load()
	if r.cloud != nil {
		m.Cloud = *r.cloud
	} else {
		known, _ := r.machine.State().Member(string(r.self))
		m.Cloud = known.Cloud
	}
	m.Able = m.Able && disk != lease.Unable
	m.Groups = r.role.reportedGroups()
	if id.Credentials != nil {
		m.Authority = id.Credentials.Authority()
	}
	if r.cutOff {
		m.Able, m.Healthy, m.Excluded, m.Reason = false, false, false, diag.CutOff
	}
	if restored {
		m.Able, m.Healthy, m.Excluded, m.Reason = false, false, false, "was restored from a backup and has not caught up"
	}
	if restored && r.local.restore().Yielded {
		m.Reason = "has not caught up since the takeover"
	}
	if len(trouble) > 0 {
		m.Healthy, m.Excluded, m.Reason = false, false, cluster.Brief(trouble[0])
	}
	return m
}

// diskFitness returns the best fitness that the disk allows this member.
func (r *reporter) diskFitness() lease.Fitness {
	switch c := r.store.Condition(); {
	case c.Hangs, r.store.Full():
		return lease.Unable
	case c.Trouble != "":
		return lease.Unwell
	}
	return lease.Ready
}

// campaignDelay returns this member's extra campaign delay. The first choice has none, or the second would overtake it.
func (r *reporter) campaignDelay() time.Duration {
	if delay := r.conditionDelay(); delay > 0 && !r.isFirstChoice() {
		return delay
	}
	return 0
}

// isFirstChoice reports whether [raftGroup.order] prefers this member to another eligible one, by a record that is no
// better than its present condition. The status has then named it as the successor.
func (r *reporter) isFirstChoice() bool {
	heard, _ := r.protocol.LastHeard()
	order, st := r.order(), r.machine.State()
	if heard == 0 || len(order) < 2 || order[0] != r.self || r.diskFitness() != lease.Ready {
		return false
	}
	recorded, _ := st.Member(string(r.self))
	second, _ := st.Member(string(order[1]))
	r.mu.Lock()
	defer r.mu.Unlock()
	return second.Able && !r.cutOff && cluster.Compare(r.condition.Of(recorded), recorded) <= 0
}

// conditionDelay returns a delay if this member is not healthy or is stuck in a
// hook, which the others may not know yet. The delay exceeds both the members'
// clock drift and the spread of the leader's last heartbeats.
func (r *reporter) conditionDelay() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cutOff && r.hasStoredVoter() { // longer than a campaign: the witness would vote for this host again
		return 4 * lease.StoredDetect(r.detect())
	} else if r.cutOff {
		return r.detect() / 2
	}
	switch min(r.condition.Fitness, r.diskFitness()) {
	case lease.Ready:
		if r.condition.SlowHook != "" {
			return r.detect() / 6
		}
		return 0
	case lease.Unable:
		return r.detect() / 2
	default:
		return r.detect() / 4
	}
}

// reportStopped reports a graceful shutdown to the cluster. It blocks for at most T or
// one second, whichever is shorter.
func (r *reporter) reportStopped(ctx context.Context) {
	if r.leader() == r.self || !r.isMember() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, min(r.detect(), briefTimeout))
	defer cancel()
	me := r.reported()
	me.Able, me.Healthy, me.Stopped, me.Reason = false, false, true, "vipd was stopped there"
	if err := apiReport.callLeader(ctx, r.peers, me); err != nil {
		r.log.Debug("the others are not told that this host was stopped", zap.Error(err))
	}
}

// reportLoop sends this host's record to the leader whenever the replicated
// one differs, and whenever members join or change their version.
func (r *reporter) reportLoop(ctx context.Context) {
	var last report
	for {
		select {
		case <-r.due:
		case <-time.After(coalesce.Wait(time.Second)):
		case <-ctx.Done():
			return
		}
		if r.restoreCloud(ctx) != nil {
			continue // there is nobody to report to
		}
		me := r.reported()
		st := r.machine.State()
		known, _ := st.Member(me.ID)
		next := report{me, known, st.Versions(), r.now()}
		if !next.needsSending(last) || !r.isMember() {
			continue
		}
		if err := apiReport.callLeader(ctx, r.peers, me); err != nil {
			r.log.Debug("the cluster does not know this host's state yet", zap.Error(err))
			continue
		}
		last = next
	}
}

// report is a record that this host sent, along with the replicated record at
// that time.
type report struct {
	me, known cluster.Member
	versions  string
	at        lease.Instant
}

// reportRetryInterval is how often a host repeats a report that the cluster did
// not fully apply. A leader drops a duplicate name, and any fields from a newer
// version.
const reportRetryInterval = 10 * time.Second

func (r report) needsSending(last report) bool {
	switch {
	case r.versions != last.versions:
		return true
	case reflect.DeepEqual(r.known, r.me):
		return false
	}
	return !reflect.DeepEqual(r.me, last.me) || !reflect.DeepEqual(r.known, last.known) || r.at.Sub(last.at) >= reportRetryInterval
}
