package holders

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/downtime"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
)

// The peer calls of this package. Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	apiUnstopped = rpc.Command[cluster.Holder]{Path: "/unstopped", Scope: rpc.PerGroup, Leader: true}
)

// History maintains the history of holders. [History.Record], [History.Claim], [History.Fenced] and [History.Released]
// add to the history, and run on the leader. The other methods run on any host.
type History struct {
	group      *group.Group
	replicator *group.Replicator
	peers      *rpc.Peers
	pair       takeoverSource
	releases   releases
	logged     uint64 // last term whose change of holder was logged or predates startup

	mu      sync.Mutex // guards the fields below
	seen    seenChange
	changes cluster.Changes // since startup
}

// New returns the history of a group's holders.
func New(g *group.Group, replicator *group.Replicator, peers *rpc.Peers, pair takeoverSource) *History {
	return &History{
		group:      g,
		replicator: replicator,
		peers:      peers,
		pair:       pair,
	}
}

// takeoverSource is this host's part in a pair.
type takeoverSource interface {
	// TakeoverReason returns why this host has taken over from its peer between the terms last and term, or "" if it has not.
	TakeoverReason(last, term uint64) string
}

// Route registers the peer call that the leader answers.
func (h *History) Route(r *rpc.Router) { apiUnstopped.Handle(r, h.recordUnstopped) }

// LogChangesAfter keeps the changes up to a term out of the log messages and the counts. Call it when Raft starts.
func (h *History) LogChangesAfter(term uint64) { h.logged = term }

// takeoverReason explains, from local knowledge, why this host became the holder in term after the change last. A
// reason that the previous holder recorded takes precedence.
func (h *History) takeoverReason(last cluster.Change, term uint64) (code, reason string) {
	heard := h.group.Protocol.HeardIn(last.Term)
	previous, _, known := h.group.Find(last.To)
	switch takeover := h.pair.TakeoverReason(last.Term, term); {
	case takeover != "" && last.To == h.group.Name:
		return diag.ReasonQuorumRegained, takeover
	case takeover != "":
		return diag.ReasonHolderUnreachable, takeover
	case last.To == h.group.Name:
		return diag.ReasonQuorumRegained, "a majority is in contact again"
	case last.Term == term-1 && h.group.Protocol.HasObeyed(last.Term):
		return diag.ReasonUnknown, last.To + " handed over for an unknown reason"
	case heard == 0 && known && h.group.Reachable(previous.ID):
		return diag.ReasonQuorumRegained, fmt.Sprintf("vipd had been restarted, and %s was elected first", h.group.Name)
	case heard == 0:
		return diag.ReasonHolderUnreachable, fmt.Sprintf("%s has been unreachable since vipd was started on %s", last.To, h.group.Name)
	case h.group.Now().Sub(heard) >= h.group.Protocol.ShortestSilence():
		return diag.ReasonHolderUnreachable, fmt.Sprintf("%s was unreachable for %s", last.To, h.group.Detect())
	}
	return diag.ReasonUnknown, "reason unknown"
}

// Review returns the availability record since the given time.
func (h *History) Review(since time.Time) cluster.Record {
	return h.group.Machine.State().Review(since)
}

// Unheld returns the total downtime since the cluster was bootstrapped.
func (h *History) Unheld() time.Duration { return h.group.Machine.State().Unheld }

// Claim is a new holder's fencing plan: what it must do before it binds the
// VIPs.
type Claim struct {
	// Unfenced lists the earlier holders that did not release gracefully and are
	// not known to be fenced, oldest first. They may still be writing to shared
	// storage.
	Unfenced []cluster.Member
}

// Record records this member as the holder of term.
func (h *History) Record(ctx context.Context, term uint64) error {
	// The barrier comes first. A new leader may not have applied the last change of holder, which the new entry
	// describes and must not repeat.
	if err := h.replicator.BarrierNow(ctx); err != nil {
		return err // this member is no longer the leader
	}
	holder := cluster.Change{Time: time.Now(), To: h.group.Name, Term: term, Reason: "the first holder", ReasonCode: diag.ReasonFirstHolder, Tracked: true}
	last := h.group.Machine.State().History.Last()
	if last.Term >= term {
		return nil
	}
	if last.Term != 0 {
		holder.Lasted = max(h.SinceChange(), 1)
		holder.ReasonCode, holder.Reason = h.takeoverReason(last, term)
		h.markRestart(&holder, last)
		h.markRaisedTerm(&holder, last)
	}
	settings := h.group.Settings.Load()
	c := cluster.Command{Holder: &holder, Idle: settings.Idle}
	if settings.Fences {
		c.By = h.own()
	}
	return h.replicator.CommitNow(ctx, c)
}

// markRaisedTerm describes c as no change for the clients if it continues the lease of last.
func (h *History) markRaisedTerm(c *cluster.Change, last cluster.Change) {
	if h.group.Protocol.RaisedFrom(c.Term) != last.Term {
		return
	}
	c.ReasonCode = diag.ReasonQuorumRegained
	c.Reason = "a member has returned in a later term"
	c.Again = true
	c.Asked = true
	c.Measured = cluster.Exact
}

// markRestart describes c as a restart if the last holder is the process that this one has replaced.
func (h *History) markRestart(c *cluster.Change, last cluster.Change) {
	if r := h.group.Resumed.Record; r != nil && r.Lease.Until != 0 && last.Term == r.Lease.Term && c.Term == last.Term+1 {
		c.ReasonCode = diag.ReasonRestart
		c.Reason = "vipd was restarted"
		c.Again = true
		c.Asked = true
		c.Unheld = h.group.Protocol.PauseSince(r.Lease.Until)
		c.Measured = cluster.Exact
	}
}

// Claim records this member as the holder of its lease's term, and returns the members that it must fence before
// binding the VIPs. If a holder calls Claim before binding, all later holders know of that holder, even if it crashes
// at once. Claim blocks for two commits.
func (h *History) Claim(ctx context.Context) (Claim, error) {
	term, until := h.group.Protocol.Current()
	if until == 0 {
		return Claim{}, cluster.ErrNoLeader
	}
	// The record precedes the read. Applying the record is what adds the previous holder to the unfenced hosts.
	if err := h.Record(ctx, term); err != nil {
		return Claim{}, fmt.Errorf("claim the VIPs: %w", err)
	}
	st := h.group.Machine.State()
	// Another holder has been recorded since, so the list belongs to that holder's term.
	if st.History.Last().Term != term {
		return Claim{}, fmt.Errorf("claim the VIPs: %w", cluster.ErrNoLeader)
	}
	var c Claim
	for _, p := range st.Unfenced {
		m := cluster.Member{ID: p.ID, Name: p.Name, Address: p.Address}
		if p.ID != string(h.group.Self) {
			c.Unfenced = append(c.Unfenced, m)
		} else if h.releases.revoked.Load() != term { // this host takes over its own service, see RequestFencing
			if err := h.Fenced(ctx, m, term); err != nil {
				return Claim{}, err
			}
		}
	}
	return c, h.holdAgain(ctx, term)
}

// RequestFencing asks the leader to record that the group's next holder has to fence this host, which may still run
// the service of a group that this one replaces.
func (h *History) RequestFencing(ctx context.Context) error {
	return apiUnstopped.CallLeader(ctx, h.peers, cluster.Holder{ID: string(h.group.Self), Name: h.group.Name, Address: h.group.Address.String()})
}

func (h *History) recordUnstopped(ctx context.Context, host cluster.Holder) error {
	if host.ID != rpc.CallerOf(ctx).ID {
		return errors.New("a host can request only its own fencing")
	}
	return h.replicator.Commit(ctx, cluster.Command{Unstopped: &host})
}

// Fenced records that a member from the fencing plan of term has been fenced,
// or is to be treated as fenced. It blocks for one commit.
func (h *History) Fenced(ctx context.Context, m cluster.Member, term uint64) error {
	if err := h.replicator.Commit(ctx, cluster.Command{Fenced: &cluster.Holder{ID: m.ID, Name: m.Name, Address: m.Address}, Term: term}); err != nil {
		return fmt.Errorf("record that %s is fenced: %w", m.Name, err)
	}
	return nil
}

// Released records that this holder has stopped the service and unbound the VIPs that it held in term. Without that
// record, the next holder fences this host. The call blocks for one commit, or two after a regained lease, at most a
// second each. Nothing is written if fencing has been disabled throughout the term.
func (h *History) Released(term uint64) error {
	if !h.group.Settings.Load().Fences && h.group.Machine.State().Holder == nil && h.releases.revoked.Load() != term {
		return nil
	}
	// A release refers to the holder of its term, so that holder must be in the history first.
	if h.group.Machine.State().History.Last().Term < term { // a lease that was regained is recorded in the background
		ctx, cancel := context.WithTimeout(context.Background(), group.BriefTimeout)
		defer cancel()
		if err := h.Record(ctx, term); err != nil {
			return fmt.Errorf("record the VIPs before they are released: %w", err)
		}
	}
	if err := h.commitRelease(term); err != nil {
		return fmt.Errorf("record that the VIPs are released: %w", err)
	}
	return nil
}

// seenChange is when this host saw the last change of holder. A change from
// before startup counts as seen at startup or later.
type seenChange struct {
	term uint64
	at   lease.Instant
}

// SinceChange returns how long ago this host saw the last change of holder.
func (h *History) SinceChange() time.Duration {
	now := h.group.Now()
	term := h.group.Machine.State().History.Last().Term
	h.mu.Lock()
	defer h.mu.Unlock()
	if term > h.seen.term {
		h.seen = seenChange{term, now}
	}
	return now.Sub(h.seen.at)
}

// HoldDown returns how much longer a member must not preempt, see
// [cluster.History.HoldDown].
func (h *History) HoldDown(m cluster.Member) time.Duration {
	since := h.SinceChange()
	return h.group.Machine.State().History.After(m.Repaired).HoldDown(m.Name, since)
}

// Changes counts the changes of holder since startup.
func (h *History) Changes() cluster.Changes {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.changes
}

// LogChange logs the newest change of holder, on every member, and counts all
// new ones. It skips changes that are replayed after a restart, see
// [History.LogChangesAfter].
func (h *History) LogChange() {
	history := h.group.Machine.State().History
	last := history.Last()
	old := h.logged == 0 && last.To != h.group.Name // this host has just joined
	if last.Term <= h.logged {
		return
	}
	before := h.logged
	h.logged = last.Term
	if old || (last.Again && last.Asked) { // the latter is a restart
		return
	}
	h.mu.Lock()
	h.changes = h.changes.Plus(history.Since(before))
	h.mu.Unlock()
	if s := h.group.Settings.Load(); len(s.Addresses) == 0 && !s.NoAddress && len(s.Groups) > 0 {
		return // the default group has no VIPs
	}
	events.HolderChanged.Info(h.group.Log, zap.String("from", last.From), zap.String("to", last.To),
		zap.Uint64("term", last.Term), zap.String("reason", last.Why()), zap.Bool("asked", last.Asked))
}

// Outages returns the periods in which the group's service had failed, oldest first. It does not block.
func (h *History) Outages() []downtime.Outage { return downtime.Outages(h.group.Machine.State()) }
