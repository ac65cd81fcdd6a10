package spread

import (
	"context"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/wait"
)

// This file is the part of `spread` that runs on each host.

// Node is a group's election on this host.
type Node interface {
	Status() cluster.Status
	// Ask is Status with the leader's contacts.
	Ask(context.Context) cluster.Status
	// SetSpread publishes [cluster.Member.Successor] and [cluster.Member.ColdStart].
	SetSpread(successor string, coldStart bool)
	// StartedCold reports whether this host leads, and has heard of no other leader since it started.
	StartedCold() bool
	// HeldDown reports whether this host must not preempt because it has flapped.
	HeldDown() bool
}

// Local is a group that runs on this host.
type Local struct {
	Name         string
	Node         Node
	Spread       bool          // this host's file has the group, with spread
	PreemptDelay time.Duration // if the member preempts
	// Take asks the holder for a switchover to this host, and waits for it.
	Take func(ctx context.Context, reason string) error
}

const (
	settleTime    = 100 * time.Millisecond // between a change and the next look, so that a burst causes only one
	retryInterval = 10 * time.Second       // after a refused switchover
	startupTime   = time.Minute            // how long after a cold start or a new member the cluster waits for missing hosts
)

// Spreader is one host's part. As a holder it names successors. As a standby it takes its share of the groups that
// are new to it or have just failed over, or of all groups if it preempts.
type Spreader struct {
	groups func() []Local // the default group first
	log    *zap.Logger
	due    wait.Signal
	began  time.Time

	mu    sync.Mutex
	known map[string]bool // the groups that had spread at the last look
	fresh map[string]bool // the groups of which this host has yet to get its share

	holders   map[string]holders // by group
	displaced map[string]bool    // the groups that have failed over, and may have missed their successors

	coldUntil time.Time // after that, this host no longer reports a cold start
	uneven    time.Time // since when a move to this host is due; zero if none is
	even      time.Time // since when none is; zero if one is
	notBefore time.Time
	sawCold   bool // the leader reported a cold start at the last look
	published bool // there may be successors to withdraw
}

// New returns a spreader. configured names the groups that have spread now, and member says whether the host is in a
// cluster. A member that starts is a host that returns, and takes nothing.
func New(groups func() []Local, configured []string, member bool, log *zap.Logger) *Spreader {
	s := &Spreader{groups: groups, log: log, due: wait.NewSignal(), began: time.Now(), known: map[string]bool{}, fresh: map[string]bool{}}
	s.holders = make(map[string]holders)
	s.displaced = make(map[string]bool)
	s.coldUntil = s.began.Add(startupTime)
	for _, name := range configured {
		s.known[name] = member
	}
	return s
}

// Begin notes that this host takes part in a group for the first time.
func (s *Spreader) Begin(group string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.known, group)
}

// Wake makes the spreader look at the groups soon. It does not block.
func (s *Spreader) Wake() {
	s.due.Send()
}

// Run runs until ctx ends.
func (s *Spreader) Run(ctx context.Context) error {
	for {
		select {
		case <-s.due:
		case <-wait.Tick(s.isInUse()):
		case <-ctx.Done():
			return nil
		}
		if !s.look(ctx) {
			continue
		}
		select {
		case <-time.After(settleTime):
		case <-ctx.Done():
		}
	}
}

// isInUse reports whether a group has spread, or had it at the last look.
func (s *Spreader) isInUse() bool {
	return s.published || slices.ContainsFunc(s.groups(), func(g Local) bool { return g.Spread })
}

// look does what is due, and reports whether any group has spread.
func (s *Spreader) look(ctx context.Context) bool {
	groups := s.groups()
	active := slices.ContainsFunc(groups, func(g Local) bool { return g.Spread })
	s.noteNew(groups)
	if !active && !s.published {
		return false
	}
	s.published = active
	views := observe(ctx, groups)
	if len(views) == 0 || slices.ContainsFunc(views, view.isChanging) {
		return active
	}
	s.publish(views)
	if pending := s.noteFailovers(views); !pending || len(s.displaced) == 0 {
		s.takeShare(ctx, views)
	}
	return active
}

// takeShare makes the switchover to this host that is due, if one is.
func (s *Spreader) takeShare(ctx context.Context, views []view) {
	m, due := s.nextMove(views)
	if !due {
		return
	}
	i := slices.IndexFunc(views, func(v view) bool { return v.Name == m.Group })
	if err := views[i].Take(ctx, m.Reason()); err != nil && ctx.Err() == nil {
		s.notBefore = time.Now().Add(retryInterval)
		s.log.Info("the groups stay uneven for now", zap.String("group", m.Group), zap.Error(err))
	}
}

// noteNew marks the groups that have got spread since the last look.
func (s *Spreader) noteNew(groups []Local) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range groups {
		s.fresh[g.Name] = g.Spread && (s.fresh[g.Name] || !s.known[g.Name])
		s.known[g.Name] = g.Spread
	}
}

// noteFailovers marks the groups whose last holder has become unreachable, and reports whether another is about to
// follow. A host that returns has not seen that holder, or was it.
func (s *Spreader) noteFailovers(views []view) (pending bool) {
	for _, v := range views {
		h := s.holders[v.Name]
		leader := v.status.Leader.ID
		if leader == "" {
			continue
		}
		if leader != h.now { // a new leader counts a member as reachable for detect
			h = holders{now: leader, before: h.now, until: time.Now().Add(2*v.status.Detect + time.Second)}
		}
		if h.before != "" && time.Now().Before(h.until) && !v.reachable(h.before) {
			s.displaced[v.Name] = true
			h.before = ""
		}
		s.holders[v.Name] = h
		pending = pending || !v.reachable(leader)
	}
	return pending
}

// holders has the IDs of a group's last two leaders.
type holders struct {
	now, before string
	until       time.Time // when before stops to matter
}

// observe returns a view of each group, or none while the cluster has no leader. Only a leader knows which hosts are
// reachable, so that may take one call.
func observe(ctx context.Context, groups []Local) (views []view) {
	for _, g := range groups {
		views = append(views, view{Local: g, status: g.Node.Status()})
	}
	var contacts view
	if i := slices.IndexFunc(views, func(v view) bool { return v.status.Leading }); i >= 0 {
		contacts = views[i]
	} else {
		contacts.status = groups[0].Node.Ask(ctx)
		if contacts.status.Holding == nil {
			return nil
		}
	}
	reachable := func(id string) bool {
		m := contacts.find(func(m cluster.MemberStatus) bool { return m.ID == id })
		return m.ID != "" && m.Contact >= 0 && m.Contact < contacts.status.Detect
	}
	for i := range views {
		views[i].reachable = reachable
	}
	return views
}

// publish names the successors in the groups that this host leads. The cluster's leader also reports a cold start, until
// all hosts have had their turn.
func (s *Spreader) publish(views []view) {
	var own []Succession
	var others, all []Group
	for _, v := range views {
		switch {
		case !v.counts():
			continue
		case !v.status.Leading:
			others = append(others, v.group())
		case v.Spread:
			own = append(own, v.succession())
		default: // it goes to the best candidate
			others = append(others, Group{Name: v.Name, Holder: append(v.succession().Candidates, "")[0]})
		}
		all = append(all, v.group())
	}
	if isComplete(views) && len(Plan(all)) == 0 && len(all) >= s.configured() {
		s.coldUntil = time.Time{}
	}
	successors := Successors(own, others)
	for i, v := range views {
		v.Node.SetSpread(v.idOf(successors[v.Name]), i == 0 && time.Now().Before(s.coldUntil) && v.Node.StartedCold())
	}
}

// configured returns the number of groups with spread, including those that do not run yet.
func (s *Spreader) configured() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, has := range s.known {
		if has {
			n++
		}
	}
	return n
}

func isComplete(views []view) bool {
	return !slices.ContainsFunc(views, func(v view) bool { return !v.isComplete(len(views[0].status.Members)) })
}

// nextMove returns the switchover to this host that is due now. The plan includes the other hosts, so that this one
// leaves them their share.
func (s *Spreader) nextMove(views []view) (Move, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	me := views[0].self().Name
	flapped := slices.ContainsFunc(views, func(v view) bool { return v.Node.HeldDown() })
	cold := s.sawCold && views[0].status.Leader.ColdStart // once could be an old record, while the log is replayed
	s.sawCold = views[0].status.Leader.ColdStart
	var groups []Group
	for _, v := range views {
		s.fresh[v.Name] = s.fresh[v.Name] || (v.Spread && cold)
		if !v.counts() {
			continue
		}
		g := v.group()
		if !s.fresh[v.Name] && !s.displaced[v.Name] && (flapped || !v.self().Preempt) {
			g.Equals = slices.DeleteFunc(g.Equals, func(name string) bool { return name == me })
		}
		groups = append(groups, g)
	}
	plan := Plan(groups)
	at := slices.IndexFunc(plan, func(m Move) bool { return m.To == me })
	if at < 0 {
		clear(s.displaced)
		s.noteEven(views, now)
		return Move{}, false
	}
	s.even = (time.Time{})
	if s.uneven.IsZero() {
		s.uneven = now
	}
	v := views[slices.IndexFunc(views, func(v view) bool { return v.Name == plan[at].Group })]
	joining := now.Sub(s.uneven) < startupTime && slices.ContainsFunc(views, func(v view) bool { return v.awaitsVoter(views[0]) })
	due := s.fresh[v.Name] || s.displaced[v.Name] || now.Sub(s.uneven) >= v.PreemptDelay
	return plan[at], due && !joining && !now.Before(s.notBefore)
}

// noteEven records that this host has its share of the groups in which it is healthy. While members or votes are still
// missing, that may change. The caller holds s.mu.
func (s *Spreader) noteEven(views []view, now time.Time) {
	s.uneven = (time.Time{})
	if s.even.IsZero() {
		s.even = now
	}
	if !isComplete(views) && now.Sub(s.even) < startupTime {
		return
	}
	for _, v := range views {
		if me := v.self(); me.Voter && me.Healthy && v.counts() {
			s.fresh[v.Name] = false
		}
	}
}
