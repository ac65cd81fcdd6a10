// Package evacuate moves the VIPs away from a host before a scheduled event of Azure interrupts it.
package evacuate

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/cloud/azure"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// Metadata is a client of Azure's instance metadata service; see
// [azure.Metadata].
type Metadata interface {
	VM(ctx context.Context) (string, error)
	Events(ctx context.Context) ([]azure.Event, error)
	Approve(ctx context.Context, id string) error
}

const (
	firstAnswerTimeout = 3 * time.Minute // the first call for events may take 2 min
	answerTimeout      = 5 * time.Second
	answerLifetime     = 5 * time.Minute  // how long the last response stays valid
	unreachableAfter   = 10 * time.Second // how long a host must be unreachable before the others approve its user-initiated events
	retryDelay         = 30 * time.Second // after a hand-over that failed, unless the event is closer
	moveDelay          = 10 * time.Minute // after a hand-over, for events that can wait
	readmission        = 10 * time.Second // for load balancers to take a drained successor back, before its predecessor drains
	margin             = time.Minute      // an event cannot wait if less than this would be left
)

// Config is what an [Evacuator] needs of its host.
type Config struct {
	Azure  Metadata
	Node   *election.Node    // the default group's, whose log has the state of the cluster
	Groups func() []*Evacuee // the running groups, the default group first
	Log    *zap.Logger
}

// Evacuator reads the scheduled events, moves the VIPs away before they begin, and approves them.
// [azure.Decide] decides.
type Evacuator struct {
	cfg Config

	last     atomic.Pointer[response]
	outage   atomic.Pointer[diag.Diagnostic] // nil while the metadata service responds
	notices  atomic.Pointer[[]azure.Notice]
	imminent atomic.Bool

	approved []string  // ids of events; used only by Follow
	bridged  time.Time // when the last hand-over to a drained host ended; used only by Follow
}

// Evacuee holds a group's dependencies and evacuation state. All exported fields
// are required.
type Evacuee struct {
	Node     *election.Node
	Transfer func(context.Context, switchover.Move) (switchover.Moved, error)
	Drained  func() bool // load balancers send no new connections to this host for it to relay
	Settings func() *config.Config
	Log      *zap.Logger

	occasions []string  // of the last hand-overs, see [azure.HandOver]
	moved     time.Time // when the last one ended
	late      bool      // its event had started already
	failed    string    // the occasion of the last hand-over that failed
	retry     time.Time // when to repeat that one
}

// response is the latest response of the metadata service.
type response struct {
	at      time.Time // before the first answer, the start of the session
	vm      string    // empty if not known yet
	events  []azure.Event
	started bool // Azure has enabled scheduled events
}

// New returns an Evacuator. The caller runs [Evacuator.Poll] and [Evacuator.Follow].
func New(cfg Config) *Evacuator {
	m := &Evacuator{cfg: cfg}
	m.last.Store(&response{at: time.Now()})
	m.notices.Store(new([]azure.Notice))
	return m
}

// Poll asks the metadata service each second until ctx ends.
func (m *Evacuator) Poll(ctx context.Context) error {
	for {
		next, err := m.fetch(ctx, *m.last.Load())
		m.last.Store(&next)
		if err == nil || time.Since(next.at) > firstAnswerTimeout {
			m.noteOutage(next.at, err)
		}
		if !wait.Sleep(ctx, time.Second) {
			return nil
		}
	}
}

// fetch makes the next request. On error it returns last unchanged.
func (m *Evacuator) fetch(ctx context.Context, last response) (next response, err error) {
	limit := answerTimeout
	if !last.started {
		limit = firstAnswerTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	next = last
	if last.vm == "" {
		next.vm, err = m.cfg.Azure.VM(ctx)
	} else {
		next.events, err = m.cfg.Azure.Events(ctx)
		next.started = true
	}
	if err != nil {
		return last, err
	}
	next.at = time.Now()
	return next, nil
}

// noteOutage records whether the metadata service responds, for the status,
// and logs each change.
func (m *Evacuator) noteOutage(since time.Time, err error) {
	if err == nil {
		if m.outage.Swap(nil) != nil {
			m.cfg.Log.Info("the metadata service of Azure answers again")
		}
	} else if d := diag.MetadataUnreachable(since); m.outage.Swap(&d) == nil {
		m.cfg.Log.Warn(d.Text, zap.Error(err), zap.String("hint", d.Hint))
	}
}

// Imminent reports whether load balancers should drain this host, since an event is about to interrupt it.
func (m *Evacuator) Imminent() bool { return m.imminent.Load() }

// Diagnostics describes the upcoming events and how they are being handled.
func (m *Evacuator) Diagnostics() []diag.Diagnostic {
	var all []diag.Diagnostic
	for _, n := range *m.notices.Load() {
		all = append(all, diag.CloudEvent(n.ID, n.Text))
	}
	if outage := m.outage.Load(); outage != nil {
		all = append(all, *outage)
	}
	return all
}

// Follow acts on the events once a second, until ctx is done. It blocks during
// a switchover.
func (m *Evacuator) Follow(ctx context.Context) error {
	for wait.Sleep(ctx, time.Second) {
		last := *m.last.Load()
		if time.Since(last.at) > answerLifetime {
			last.events = nil
		}
		if s := m.status(ctx, last.events); s.Member {
			v := m.view(last, s)
			v.Undrained = slices.ContainsFunc(m.cfg.Groups(), func(g *Evacuee) bool { return !g.Drained() })
			p := azure.Decide(v)
			bridges := p.HandOver != nil && p.HandOver.Drained // this host may be the load balancer's only backend
			m.imminent.Store(p.Imminent && !bridges && time.Since(m.bridged) > readmission)
			if last.started || time.Since(last.at) > firstAnswerTimeout {
				m.cfg.Node.Reporter.SetCloud(cluster.Cloud{VM: last.vm, Events: ScheduledEvents(p.Report), Interrupts: p.Endangered, Turn: p.Turn})
				for _, g := range m.cfg.Groups()[1:] {
					g.Node.Reporter.SetCloud(cluster.Cloud{Interrupts: p.Endangered})
				}
			}
			m.act(ctx, p)
			if len(p.Notices) > 0 {
				m.handOverAll(ctx, v)
			}
			if bridges {
				m.bridged = time.Now()
			}
		}
	}
	return nil
}

// status returns the status of the cluster. While there are events, the status includes what only
// the leader knows. Without a leader there is nothing to do, and status returns the zero Status.
func (m *Evacuator) status(ctx context.Context, read []azure.Event) cluster.Status {
	s := m.cfg.Node.Status()
	if len(read) == 0 && !slices.ContainsFunc(s.Members, func(o cluster.MemberStatus) bool { return len(o.Cloud.Events) > 0 }) {
		return s
	}
	s = m.cfg.Node.Ask(ctx)
	if s.Reachable < 0 {
		return cluster.Status{}
	}
	return s
}

// view builds the input of [azure.Decide]. A member that holds any group counts
// as a holder.
func (m *Evacuator) view(last response, s cluster.Status) azure.View {
	v := azure.View{Now: time.Now(), Read: last.events, Needed: s.Needed, Frozen: s.Frozen != nil}
	s.Members = s.Ranked()
	var holders []string
	for _, g := range m.cfg.Groups()[1:] { // AzureHost covers the default group
		if leader := g.Node.Status().Leader; !leader.Witness { // a witness leads where no member can hold
			holders = append(holders, leader.ID)
		}
	}
	for _, member := range s.Members {
		h := AzureHost(member, s)
		if h.Self {
			h.VM = last.vm
			h.Turn = m.cfg.Node.Reporter.HasTurn()
		}
		h.Leads = h.Leads || slices.Contains(holders, member.ID)
		v.Hosts = append(v.Hosts, h)
	}
	return v
}

// viewOf narrows v to one group, to decide whether that group hands over.
func (m *Evacuator) viewOf(part *Evacuee, v azure.View) azure.View {
	s := part.Node.Status()
	s.Members = s.Ranked()
	hosts := v.Hosts
	v.Hosts = nil
	v.Frozen = s.Frozen != nil
	v.HandedOver = part.occasions
	for _, member := range s.Members {
		i := slices.IndexFunc(hosts, func(h azure.Host) bool { return h.Name == member.Name })
		if i >= 0 {
			h := hosts[i]
			own := AzureHost(member, s)
			h.Leads = own.Leads
			h.Fit = own.Fit
			v.Hosts = append(v.Hosts, h)
		}
	}
	return v
}

// act carries out a plan.
func (m *Evacuator) act(ctx context.Context, p azure.Plan) {
	m.logNotices(p.Notices)
	for _, id := range p.Approve {
		if !slices.Contains(m.approved, id) {
			m.approve(ctx, id)
		}
	}
	m.approved = slices.DeleteFunc(m.approved, func(id string) bool {
		return !slices.ContainsFunc(p.Notices, func(n azure.Notice) bool { return n.ID == id })
	})
}

// logNotices stores the notices for the status, and logs those that are new or
// gone.
func (m *Evacuator) logNotices(notices []azure.Notice) {
	before := *m.notices.Swap(&notices)
	for _, n := range notices {
		if !slices.ContainsFunc(before, func(b azure.Notice) bool { return b.Text == n.Text }) {
			m.cfg.Log.Warn("scheduled event", zap.String("what", n.Text))
		}
	}
	for _, b := range before {
		if !slices.ContainsFunc(notices, func(n azure.Notice) bool { return n.ID == b.ID }) {
			m.cfg.Log.Info("a scheduled event is over or cancelled", zap.String("what", b.Text))
		}
	}
}

func (m *Evacuator) approve(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	if err := m.cfg.Azure.Approve(ctx, id); err != nil {
		m.cfg.Log.Warn("a scheduled event can't be approved; Azure starts it at the announced time", zap.Error(err))
		return
	}
	m.approved = append(m.approved, id)
}

// handOverAll concurrently hands over each group that this host leads and
// should give up, and waits for them.
func (m *Evacuator) handOverAll(ctx context.Context, v azure.View) {
	var moving sync.WaitGroup
	for _, part := range m.cfg.Groups() {
		if !part.Node.Leading() {
			continue
		}
		if h := azure.Decide(m.viewOf(part, v)).HandOver; h != nil && !part.postpones(*h) {
			moving.Go(func() { part.handOver(ctx, *h) })
		}
	}
	moving.Wait()
}

// postpones reports whether a hand-over has to wait because of an earlier one. That limits the moves which a faulty
// metadata service can cause, but must not make the group miss an event.
func (g *Evacuee) postpones(h azure.HandOver) bool {
	now := time.Now()
	resumes := g.moved.Add(moveDelay)
	switch {
	case h.Occasion == g.failed && now.Before(g.retry):
		return true
	case !now.Before(resumes):
		return false
	case h.Started:
		return g.late
	}
	return h.NotBefore.Sub(resumes) > g.needs()+margin
}

// needs returns how long a switchover may take.
func (g *Evacuee) needs() time.Duration {
	cfg := g.Settings()
	return cfg.DrainTime + cfg.LongestProbeWait() + 2*cfg.Hooks.Timeout
}

// handOver hands over one group. If time is short, it skips the warm-up and the
// drain time.
func (g *Evacuee) handOver(ctx context.Context, h azure.HandOver) {
	_, err := g.Transfer(ctx, switchover.Move{
		Target: h.To, Reason: h.Reason, Cause: cluster.ByCloud, Hasty: h.Started || time.Until(h.NotBefore) < g.needs(),
	})
	if err != nil {
		g.failed = h.Occasion
		g.retry = time.Now().Add(min(retryDelay, max(time.Until(h.NotBefore), retryDelay)/10))
		g.Log.Warn("this host can't hand over before a scheduled event", zap.String("to", h.To), zap.String("error", hint.Text(err)))
		return
	}
	g.moved = time.Now()
	g.late = h.Started
	g.occasions = append(g.occasions[max(0, len(g.occasions)-100):], h.Occasion)
}

// AzureHost converts a member for the decision on scheduled events. s is the status of this host.
func AzureHost(m cluster.MemberStatus, s cluster.Status) azure.Host {
	obstacle, _ := m.Obstacle(s.Detect)
	h := azure.Host{
		Name: m.Name, VM: m.Cloud.VM, Self: m.ID == s.ID, Leads: m.ID == s.Leader.ID, Fit: obstacle == "", Voter: m.Voter,
		Heard: m.Contact >= 0 && m.Contact <= s.Detect, Mute: m.Contact > unreachableAfter, Turn: m.Cloud.Turn,
	}
	for _, e := range m.Cloud.Events {
		h.Events = append(h.Events, azure.Event(e))
	}
	return h
}

// ScheduledEvents converts events for the log of the cluster.
func ScheduledEvents(events []azure.Event) []cluster.ScheduledEvent {
	var converted []cluster.ScheduledEvent
	for _, e := range events {
		converted = append(converted, cluster.ScheduledEvent(e))
	}
	return converted
}
