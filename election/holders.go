package election

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/event"
)

// Holders is the history of the holders. Its exported methods and record run on the leader that
// holds the lease, and add to the history. The other methods, and Changes, read the history on every
// host.
type Holders struct {
	*raftGroup
	replicator *replicator
	logged     uint64 // the last term whose change of holder was logged, or came before the start

	mu      sync.Mutex // of the fields below
	seen    sighting
	changes cluster.Changes // since the start of this host
}

// whyHere says why this host holds in term after the change last. It says only what this host knows. If
// the holder before has recorded why it hands over, that counts instead.
func (h *Holders) whyHere(last cluster.Change, term uint64) string {
	heard := h.protocol.HeardIn(last.Term)
	switch {
	case last.To == h.name:
		return "a majority is in contact again"
	case last.Term == term-1 && h.protocol.HasObeyed(last.Term):
		return last.To + " handed over, and nobody knows why"
	case heard == 0:
		return fmt.Sprintf("%s has been silent since vipd was started on %s", last.To, h.name)
	case h.now().Sub(heard) >= h.detect():
		return fmt.Sprintf("%s was silent for %s", last.To, h.detect())
	}
	return "nobody knows why"
}

// recordMeasured adds to the history what a member has measured.
func (h *Holders) recordMeasured(ctx context.Context, m cluster.Measurement) error {
	switch history := h.machine.State().History; {
	case history.Last().Term < m.Term:
		return errors.New("the holder of that term is not in the history yet")
	case !history.Lacks(m):
		return nil
	}
	return h.replicator.commit(ctx, cluster.Command{Measurement: &m})
}

// Review returns what the members remember of the changes of holder since an instant.
func (h *Holders) Review(since time.Time) cluster.Record { return h.machine.State().Review(since) }

// Unheld returns for how long nobody has held in all, since the cluster was founded.
func (h *Holders) Unheld() time.Duration { return h.machine.State().Unheld }

// Claim is the fencing plan of a new holder: what stands between it and the addresses.
type Claim struct {
	// Unfenced are the members that held before, did not let go in order, and are not known to be
	// fenced, in the order in which they held. These members may still write to what holders share.
	Unfenced []cluster.Member
}

// record records this member as the holder of term.
func (h *Holders) record(ctx context.Context, term uint64) error {
	if err := h.replicator.settled(ctx); err != nil {
		return err // this member leads no longer
	}
	holder := cluster.Change{Time: time.Now(), To: h.name, Term: term, Reason: "the first holder"}
	last := h.machine.State().History.Last()
	if last.Term >= term {
		return nil
	}
	if last.Term != 0 {
		holder.Lasted, holder.Reason = max(h.sinceChange(), 1), h.whyHere(last, term)
	}
	c := cluster.Command{Holder: &holder}
	if h.settings.Load().Fences {
		c.By = &cluster.Holder{ID: string(h.self), Name: h.name, Address: h.address.String()}
	}
	return h.replicator.commit(ctx, c)
}

// Claim records this member as the holder of the term of its lease, and returns the members that
// this member has to fence before it binds the addresses. All later holders know of a holder that
// calls Claim before it binds the addresses, whatever happens to that holder. Claim blocks for two
// entries of the log.
func (h *Holders) Claim(ctx context.Context) (Claim, error) {
	term, until := h.protocol.Current()
	if until == 0 {
		return Claim{}, cluster.ErrNoLeader
	}
	if err := h.record(ctx, term); err != nil {
		return Claim{}, fmt.Errorf("claim the addresses: %w", err)
	}
	st := h.machine.State()
	if st.History.Last().Term != term {
		return Claim{}, fmt.Errorf("claim the addresses: %w", cluster.ErrNoLeader)
	}
	var c Claim
	for _, p := range st.Unfenced {
		m := cluster.Member{ID: p.ID, Name: p.Name, Address: p.Address}
		if p.ID != string(h.self) {
			c.Unfenced = append(c.Unfenced, m)
		} else if err := h.Fenced(ctx, m, term); err != nil { // this host takes over its own service, see RequestFencing
			return Claim{}, err
		}
	}
	return c, nil
}

// RequestFencing asks the leader to record that the group's next holder has to fence this host, which may still run
// the service of a group that this one replaces.
func (n *Node) RequestFencing(ctx context.Context) error {
	return apiUnstopped.callLeader(ctx, n.peers, cluster.Holder{ID: string(n.self), Name: n.name, Address: n.address.String()})
}

func (h *Holders) recordUnstopped(ctx context.Context, host cluster.Holder) error {
	if host.ID != callerOf(ctx).ID {
		return errors.New("a host can request only its own fencing")
	}
	return h.replicator.commit(ctx, cluster.Command{Unstopped: &host})
}

// Fenced records that a member that the claim of a term named has been fenced, or shall count as
// fenced. It blocks for one entry of the log.
func (h *Holders) Fenced(ctx context.Context, m cluster.Member, term uint64) error {
	if err := h.replicator.commit(ctx, cluster.Command{Fenced: &cluster.Holder{ID: m.ID, Name: m.Name, Address: m.Address}, Term: term}); err != nil {
		return fmt.Errorf("record that %s is fenced: %w", m.Name, err)
	}
	return nil
}

// Released records that this holder has let go of all that it held in a term: the service has been
// stopped, the addresses are off. Without this record the next holder fences this host. Released
// blocks for one entry of the log, or two after a lease was regained, and for a second each at most.
// It does nothing in a cluster without fencing.
func (h *Holders) Released(term uint64) error {
	if !h.settings.Load().Fences {
		return nil
	}
	if h.machine.State().History.Last().Term < term { // a lease that was regained is recorded in the background
		ctx, cancel := context.WithTimeout(context.Background(), briefTimeout)
		defer cancel()
		if err := h.record(ctx, term); err != nil {
			return fmt.Errorf("record the addresses before they are released: %w", err)
		}
	}
	if err := h.replicator.commitSoon(cluster.Command{Released: true, Term: term}); err != nil {
		return fmt.Errorf("record that the addresses are released: %w", err)
	}
	return nil
}

// sighting is when this host saw the last change of holder. A change that came before the start of
// this host counts as seen at the start, or later.
type sighting struct {
	term uint64
	at   lease.Instant
}

// sinceChange returns how long ago this host saw the last change of holder.
func (h *Holders) sinceChange() time.Duration {
	now, term := h.now(), h.machine.State().History.Last().Term
	h.mu.Lock()
	defer h.mu.Unlock()
	if term > h.seen.term {
		h.seen = sighting{term, now}
	}
	return now.Sub(h.seen.at)
}

// holdDown returns for how long a member may not preempt, see [cluster.History].
func (h *Holders) holdDown(name string) time.Duration {
	since := h.sinceChange()
	return h.machine.State().History.HoldDown(name, since)
}

// Changes returns the changes of holder that came since the start of this host.
func (h *Holders) Changes() cluster.Changes {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.changes
}

// logChange logs the newest change of holder, on every member, and counts all new changes. It
// leaves out changes that are replayed after a restart, see [Node.start].
func (h *Holders) logChange() {
	history := h.machine.State().History
	last := history.Last()
	old := h.logged == 0 && last.To != h.name // this host has just joined
	if last.Term <= h.logged {
		return
	}
	before := h.logged
	if h.logged = last.Term; old {
		return
	}
	h.mu.Lock()
	h.changes = h.changes.Plus(history.Since(before))
	h.mu.Unlock()
	if s := h.settings.Load(); len(s.Addresses) == 0 && !s.NoAddress && len(s.Groups) > 0 {
		return // all addresses are in groups
	}
	event.HolderChanged.Info(h.log, zap.String("from", last.From), zap.String("to", last.To), zap.Uint64("term", last.Term), zap.String("reason", last.Why()), zap.Bool("asked", last.Asked))
}
