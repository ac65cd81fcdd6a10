package dirty

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// This file finds the hosts that keep this one from starting a group's service.
//
// A survey first commits this host's own record as dirty, and then reads those of the others. Of two hosts that do so,
// at least one sees the other. A host with evidence against it is a suspect. The survey asks each suspect, whose answer
// about itself is newer than its record, and returns a finding for each that may still be dirty. The agent decides from
// the findings whether to wait or to fence.

// Finding is what a survey has found out about a host that may be dirty.
type Finding int

// The findings. With all but Unverified, the host is dirty.
const (
	Silent     Finding = iota // it neither answers nor acknowledges heartbeats, or is no member
	Returning                 // it is silent, and gets more time before it is fenced
	Mute                      // it acknowledges heartbeats, and does not answer
	Stopping                  // it answers, and has not stopped yet
	Failed                    // it answers that its stop has failed
	Serving                   // it runs a resource of this group under the lease of another
	Unverified                // nothing is on record, but it is running and has not probed its resources or not answered
	Resetting                 // it has a watchdog, and this host has no other way to fence it
	Unmanaged                 // it does not answer, and an operator may run the service there; only from [Access.Running]
)

// Suspect is another host that may be dirty.
type Suspect struct {
	Identity
	Finding   Finding
	Failure   string // its last reported failed stop
	Items     string // all that may run there, for operators; only from [Access.Failures]
	ItemCount int    `json:"-"` // how many Items lists
	// Limit is how long a host that is Mute, Stopping or Unverified may take. For one that is Serving it is its head
	// start, in case it only waits for this host. For one that is Resetting it is the rest of the wait.
	Limit time.Duration
}

const (
	// briefAnswer is the least time for an answer.
	briefAnswer = 250 * time.Millisecond
	// answerLimit limits the wait for a host that is running and says nothing.
	answerLimit = 10 * time.Second
)

// suspect is a host with the evidence against it.
type suspect struct {
	Identity
	peer       Peer   // zero unless it is a member
	record     Record // as read
	runs       []Run  // those of the record that count
	unreleased bool   // the group's log has it as a holder without a release
	former     string // the ID under which that log has it, if the machine has joined again since
	reported   string // the failed stop in its member record, if that counts
}

// failure returns the failed stop that is on record.
func (s suspect) failure() string {
	return cmp.Or(firstFailure(s.runs), s.reported)
}

// onRecord reports whether any log has evidence that the host is dirty.
func (s suspect) onRecord() bool { return s.unreleased || len(s.runs) > 0 || s.failure() != "" }

// gather returns all other hosts that are members or on record. Unless all is set, only failed stops count.
func (g *Access) gather(records []Record, unreleased []Identity, want Run, all bool) (list []*suspect) {
	of := func(id Identity) *suspect {
		i := slices.IndexFunc(list, func(s *suspect) bool { return s.ID == id.ID })
		if i < 0 {
			i = len(list)
			list = append(list, &suspect{Identity: id})
		}
		return list[i]
	}
	self := g.keeper.log.Self()
	// A holder that has joined again is one machine under two IDs. It is asked and fenced under the new one.
	for _, id := range unreleased {
		if i := slices.IndexFunc(records, func(r Record) bool { return r.Former == id.ID }); i < 0 {
			of(id).unreleased = true
		} else if r := records[i]; !self.owns(r) {
			s := of(Identity{r.ID, r.Name, r.Address})
			s.unreleased = true
			s.former = id.ID
		}
	}
	for _, p := range g.members.Peers() {
		s := of(p.Identity)
		s.peer = p
		// A member record has no number, so a late one can bring back a failure that is over. In a fencing pair, that
		// would give this host a reason to fence a standby that counts on having none (test/model/fence.pml). Both hosts of
		// a pair keep dirty records, which have the same failures.
		if !g.keeper.log.IsFencingPair() {
			s.reported = Untag(p.StopFailure)
		}
	}
	for _, r := range filter(records, func(r Record) bool {
		held := slices.ContainsFunc(list, func(s *suspect) bool { return s.ID == r.ID && s.unreleased })
		return (len(r.Runs) > 0 || held) && !self.owns(r)
	}) {
		s := of(Identity{r.ID, r.Name, r.Address})
		s.record = r
		s.runs = filter(r.Runs, func(run Run) bool { return run.blocks(want) && (all || run.Failure != "") })
	}
	return list
}

// Survey writes this host's last report to the log, and returns the other hosts that may be dirty for what it would
// start. unreleased are the earlier holders without a release in the group's log. Unless the group is exclusive, Survey
// makes no call before a stop has failed.
func (g *Access) Survey(ctx context.Context, unreleased []Identity) ([]Suspect, error) {
	// The proofs so far are written before the records are read. Otherwise a host that has just been fenced would be
	// found dirty, and fenced again.
	g.expire()
	if _, report := g.want(); report.Exclusive {
		if err := g.recordProofs(ctx); err != nil {
			return nil, err
		}
	}
	scope := g.members.Scope() // unreleased may be older than those proofs
	unreleased = slices.DeleteFunc(slices.Clone(unreleased), func(id Identity) bool { return !slices.Contains(scope.Unreleased, id) })
	want, report := g.want()
	records := g.keeper.Records()
	// Only an exclusive group reads the leader's records, as of this host's mark. Only then do all runs count, and not
	// just the failed stops.
	if report.Exclusive {
		// gather reads the members' records and the history, which are stale until a new leader has applied the earlier
		// terms.
		if err := g.members.AwaitState(ctx); err != nil {
			return nil, err
		}
		// Mark, then read: the write that commits this host's mark returns the other records.
		all, err := g.publish(ctx)
		if err != nil {
			return nil, err
		}
		records = all
	}
	// A pair's peer that is known to be off is cleared before the questions, which would only wait for it.
	list, err := g.withoutOff(ctx, g.gather(records, unreleased, want, report.Exclusive))
	if err != nil {
		return nil, err
	}
	// A wait for a watchdog must not begin on a stale record, whose host may have released the guard since.
	if report.Exclusive {
		g.watch(ctx, list, want)
	}
	// A member that is up is asked about OCF resources even with a clean record: one may run there, and not be probed
	// yet.
	list = slices.DeleteFunc(list, func(s *suspect) bool {
		needsProbe := s.peer.ID != "" && !s.peer.Absent && report.Exclusive && hasOCF(report.Items)
		return !s.onRecord() && !needsProbe
	})
	found := make([]*Suspect, len(list))
	since := g.markedAt()
	var asking sync.WaitGroup
	for i, s := range list {
		asking.Go(func() { found[i] = g.examine(ctx, *s, want, since, false) })
	}
	asking.Wait()
	if report.Exclusive && report.Marked {
		g.applyCleanAnswers(list, found, want, since)
	}
	if !report.Exclusive && ctx.Err() == nil {
		g.lapse(list, found, want)
	}
	// What a fence would prove is fixed before the agent gets the findings, and so before any fence begins.
	g.remember(list, want)
	var hosts []Suspect
	for _, h := range slices.Concat(found, []*Suspect{g.examineSelf(want)}) {
		if h != nil {
			g.awaitReset(h)
			hosts = append(hosts, *h)
		}
	}
	return hosts, context.Cause(ctx)
}

// Running returns the hosts, this one included, on which a resource of the group may run. Unlike [Access.Survey],
// Running needs no lease, and asks every member that has the group. A host is Unverified until it has probed after
// since.
func (g *Access) Running(ctx context.Context, since time.Time) (hosts []Suspect, err error) {
	records, err := g.keeper.log.Write(ctx, nil)
	if err != nil {
		return nil, err
	}
	want, _ := g.want()
	self := g.keeper.log.Self()
	own := g.keeper.answer(Question{Age: age(since), Probe: true})
	blocks := func(r Run) bool { return r.blocks(want) }
	runs := filter(own.Runs, blocks)
	switch h := (Suspect{Identity: Identity{self.ID, self.Name, self.Address}, Failure: firstFailure(runs)}); {
	case h.Failure != "":
		h.Finding = Failed
		hosts = append(hosts, h)
	case len(runs) > 0:
		h.Finding = Stopping
		hosts = append(hosts, h)
	case slices.ContainsFunc(own.Doubted, blocks):
		h.Finding = Unverified
		hosts = append(hosts, h)
	}
	for _, s := range g.gather(records, nil, want, true) {
		isOff := g.keeper.IsOff(s.ID) && !s.peer.Unmanaged
		if isOff || (!s.onRecord() && !s.peer.Candidate) {
			continue
		}
		if h := g.examine(ctx, *s, want, since, true); h != nil {
			hosts = append(hosts, *h)
		}
	}
	return hosts, context.Cause(ctx)
}

// age returns the [Question].Age for a time, which is never 0.
func age(since time.Time) time.Duration { return max(time.Since(since), 1) }

// markedAt returns since when this host has wanted to start.
func (g *Access) markedAt() time.Time {
	g.keeper.mu.Lock()
	defer g.keeper.mu.Unlock()
	if p := g.keeper.own.parts[g.name]; p != nil {
		return p.markedAt
	}
	return time.Time{}
}

// examineSelf returns this host while another of its groups still has an item of want. That group would stop the item
// under this one.
func (g *Access) examineSelf(want Run) *Suspect {
	self := g.keeper.log.Self()
	g.keeper.mu.Lock()
	defer g.keeper.mu.Unlock()
	for group, p := range g.keeper.own.parts {
		if group != g.name && (overlap(p.Listed, want.Items) || overlap(p.running(group).Items, want.Items)) {
			return &Suspect{Identity: Identity{self.ID, self.Name, self.Address}, Finding: Serving}
		}
	}
	return nil
}

func hasOCF(items map[string]Item) bool {
	for _, item := range items {
		if item.OCF {
			return true
		}
	}
	return false
}

// examine asks one host, and returns nil if the host is clean. For since and probe, see [Question].Age.
func (g *Access) examine(ctx context.Context, s suspect, want Run, since time.Time, probe bool) *Suspect {
	scope := g.members.Scope()
	h := &Suspect{Identity: s.Identity, Failure: s.failure(), Limit: answerLimit + scope.Detect}
	// A host that is no member cannot be asked, and so is Silent.
	if s.peer.ID == "" {
		return h
	}
	answer, err := g.ask(ctx, s, Question{Age: age(since), Probe: probe})
	if err != nil && probe && s.peer.Unmanaged {
		h.Finding = Unmanaged
		return h
	}
	if err != nil {
		return g.unanswered(s, h)
	}
	blocks := func(r Run) bool { return r.blocks(want) }
	runs := filter(answer.Runs, blocks)
	doubted := slices.ContainsFunc(answer.Doubted, blocks)
	serving := filter(runs, func(r Run) bool { return r.Serves && r.Group != g.name })
	// A host's answer is newer than its record, and so replaces the recorded failure.
	h.Failure = firstFailure(runs)
	switch {
	case len(serving) > 0:
		h.Finding = Serving
		h.Limit = 0
		// Two groups that want the same item each withdraw their mark. The one with the later name waits longer, so
		// that they do not collide again.
		if serving[0].Group < g.name {
			h.Limit = briefAnswer
		}
	case h.Failure != "":
		h.Finding = Failed
	case len(runs) > 0, s.unreleased && slices.ContainsFunc(answer.Unprobed, blocks), doubted && !probe:
		h.Finding = Stopping
		h.Limit += g.daemon.StopTime()
	case doubted, slices.ContainsFunc(answer.Unprobed, blocks):
		h.Finding = Unverified
	default:
		if s.unreleased {
			_ = g.recordRelease(ctx, s.proof(nil, scope.Term)) // otherwise the next holder asks again
		}
		return nil
	}
	return h
}

// unanswered completes h for a member that has not answered.
func (g *Access) unanswered(s suspect, h *Suspect) *Suspect {
	lasted, led := g.members.Outage()
	switch heard := g.hears(s.ID); {
	case heard && s.onRecord():
		h.Finding = Mute
	case heard:
		h.Finding = Unverified
	// A silent host with a clean record needs no proof.
	case !s.onRecord():
		return nil
	case g.daemon.Defers(s.Identity, lasted, led):
		h.Finding = Returning
	}
	return h
}

func (g *Access) hears(id string) bool {
	return slices.ContainsFunc(g.members.Peers(), func(p Peer) bool { return p.ID == id && p.Heard })
}

// ask asks a member until it answers. A new leader gives a member that it has not heard yet up to a second, or two of
// the longest round trips that detect allows for if that is more.
func (g *Access) ask(ctx context.Context, s suspect, q Question) (Answer, error) {
	detect := g.members.Scope().Detect
	brief := max(briefAnswer, min(detect, time.Second), detect*2/5)
	q.Yours = s.record
	q.Awaits = &g.name
	if s.unreleased {
		q.Held = &g.name
	}
	if s.peer.Absent {
		brief = briefAnswer
	}
	ctx, cancel := context.WithTimeout(ctx, max(time.Second, 2*detect))
	defer cancel()
	defer time.AfterFunc(brief, func() {
		if !g.hears(s.ID) {
			cancel()
		}
	}).Stop()
	for {
		a, err := g.members.Ask(ctx, s.ID, q)
		if err == nil || !wait.Sleep(ctx, briefAnswer/2) {
			return a, err
		}
	}
}
