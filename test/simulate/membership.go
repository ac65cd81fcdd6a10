package simulate

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/control"
)

// commandTimeout is how long operators wait for a command.
func (w *world) commandTimeout() time.Duration { return 30*time.Second + 4*w.detect }

// command runs an operator's command on a living daemon. The end of the round cancels the command.
func (n *nemesis) command(d *vipd, what string, f func(context.Context) error, then func(error)) {
	n.timeline.add(d.host.name, "operator: %s", what)
	ctx, cancel := context.WithTimeout(context.Background(), n.commandTimeout())
	healed := n.healed
	n.running.Go(func() {
		select {
		case <-healed:
			cancel()
		case <-ctx.Done():
		}
	})
	n.running.Go(func() {
		defer cancel()
		err := f(ctx)
		if d.process.dead.Load() && !d.ended.Load() {
			err = errDead // the operator has seen the connection break
		}
		n.timeline.add(d.host.name, "operator: %s: %s", what, orDone(err))
		n.mu.Lock()
		defer n.mu.Unlock()
		then(err)
	})
}

func orDone(err error) string {
	if err == nil {
		return "done"
	}
	return err.Error()
}

func (n *nemesis) anyAlive() *vipd {
	ds := n.alive()
	if len(ds) == 0 {
		return nil
	}
	return ds[n.rng.below(len(ds))]
}

// transfer moves the lease. Any member may be asked, and any member may be the target.
func (n *nemesis) transfer() {
	d, old := n.anyAlive(), n.serving(false)
	if d == nil {
		return
	}
	target := ""
	if n.rng.in(2) {
		target = n.hosts[n.rng.below(len(n.hosts))].name
	}
	move := switchover.Move{Target: target, Reason: "asked for by an operator", Cause: cluster.ByOperator, Hasty: n.profile.Varied && n.rng.in(3)}
	n.mu.Lock()
	before := n.totals.Openings
	n.mu.Unlock()
	n.command(d, "transfer "+target, func(ctx context.Context) error {
		_, err := d.node.Mover.Move(ctx, move)
		return err
	}, func(err error) {
		if err != nil {
			return
		}
		n.totals.Transfers++
		if old != nil {
			n.judgeLocked(invTransferMoves, n.totals.Openings != before || !old.host.kernel.isOpen(old.host.clock.now())).
				orFail("a transfer was acknowledged, and %s has held all the time", old.host.name)
		}
	})
}

// leave takes a host out of the cluster. The host joins again after the round.
func (n *nemesis) leave() {
	d := n.anyAlive()
	if d == nil || !n.mayChange() {
		return
	}
	n.changeMember(d, d.host, "leave", func(ctx context.Context) error { return d.leave(ctx) })
}

// leave does what `vipd leave` does. On a host that is no member it returns an error: before its
// disk was wiped, the host may have been a member that still is in the cluster.
func (d *vipd) leave(ctx context.Context) error {
	if d.node.Status().Cluster == "" {
		return cluster.ErrNotMember
	}
	d.leaving.Store(true)
	err := d.operators.Leave(ctx, control.Leaving{TwoVoters: true})
	d.leaving.Store(err == nil)
	return err
}

// remove takes a host out of the cluster by a command on another.
func (n *nemesis) remove() {
	d, h := n.anyAlive(), n.hosts[n.rng.below(len(n.hosts))]
	if d == nil || !n.mayChange() {
		return
	}
	n.changeMember(d, h, "remove "+h.name, func(ctx context.Context) error {
		return d.operators.Remove(ctx, control.Removal{Node: h.name, TwoVoters: true})
	})
}

// changeMember runs a command on d that takes h out of the cluster. Any id that h has had may be
// the one of the member.
func (n *nemesis) changeMember(d *vipd, h *host, what string, f func(context.Context) error) {
	n.mu.Lock()
	ids := slices.Clone(h.ids)
	busy := h.changing
	if !busy {
		h.changing = true
		n.ledger.begins(ids...)
	}
	n.mu.Unlock()
	if busy {
		return
	}
	n.command(d, what, f, func(err error) {
		h.changing = false
		n.ledger.ends(out, err, ids...)
		if err == nil {
			n.totals.Changes++
		}
	})
}

// initCluster founds the cluster on the first host.
func (w *world) initCluster() error {
	first := w.await(func() *vipd { return w.daemonOf(w.hosts[0]) })
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	_, err := first.node.Joiner.Init(ctx)
	if err != nil {
		return err
	}
	id := first.node.Status().ID
	w.mu.Lock()
	defer w.mu.Unlock()
	first.host.ids = []string{id}
	w.ledger.ends(in, nil, id)
	return nil
}

// await waits until f returns a daemon that can be asked.
func (w *world) await(f func() *vipd) *vipd {
	for {
		if d := f(); d != nil && d.ready.Load() {
			return d
		}
		time.Sleep(time.Millisecond)
	}
}

// joinAll makes every host a voter. If that takes unreasonably long, it returns the error of the
// last attempt.
func (w *world) joinAll() error {
	err := errors.New("nobody has held for long enough")
	for end := time.Now().Add(20*w.detect + 10*time.Minute); time.Now().Before(end); time.Sleep(w.detect / 4) {
		holder := w.serving(false)
		if holder == nil {
			w.startEverywhere()
			continue
		}
		w.thaw(holder)
		var refused error
		if w.hasStore() {
			refused = w.ensureWitness(holder)
		}
		hasMode, e := w.ensureMode(holder)
		err = cmp.Or(e, refused, err)
		missing := w.notVoters(holder.node.Status())
		if len(missing) == 0 && hasMode && refused == nil {
			return nil
		}
		for _, h := range missing {
			if e := w.join(h, holder); e != nil {
				err = e
			}
		}
	}
	return err
}

// mustJoinAll checks that every host can become a voter, and reports whether all have.
func (w *world) mustJoinAll(when string) bool {
	err := w.joinAll()
	return !w.judge(invAllJoin, err == nil).orFail("not all can join %s: %v", when, err)
}

// rejoinAll joins the hosts that have lost their vote, and reports whether there were any.
// A leave command from before the faults ended may take effect later, see tainted.
func rejoinAll(w *world) bool {
	d := w.serving(false)
	if d == nil || len(w.notVoters(d.node.Status())) == 0 {
		return false
	}
	w.mustJoinAll("again")
	return true
}

func (w *world) notVoters(s cluster.Status) []*host {
	var missing []*host
	for _, h := range w.hosts {
		d := w.daemonOf(h)
		if d == nil || !d.ready.Load() {
			missing = append(missing, h)
			continue
		}
		id, voter := d.node.Status().ID, false
		for _, m := range s.Members {
			voter = voter || m.ID == id && m.Voter && !w.isWaiting(id)
		}
		if !voter {
			missing = append(missing, h)
		}
	}
	return missing
}

// join does what `vipd join` does. If the host was removed and does not know that yet, join does
// what `vipd leave` does, and fails.
func (w *world) join(h *host, peer *vipd) error {
	d := w.daemonOf(h)
	if d == nil || !d.ready.Load() {
		return nil
	}
	id := d.node.Status().ID
	w.mu.Lock()
	w.ledger.begins(id)
	w.ledger.begins(h.ids...) // the host replaces the member that it was before its disk was wiped
	if !slices.Contains(h.ids, id) {
		h.ids = append(h.ids, id)
	}
	w.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	err := d.join(ctx, peer)
	if d.process.dead.Load() && !d.ended.Load() {
		err = errDead
	}
	w.timeline.add(h.name, "operator: join %s: %s", peer.host.address, orDone(err))
	now := d.admitted()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ledger.ends(now, err, id)
	if err == nil {
		w.totals.Changes++
	}
	return err
}

// join creates a token on a member and joins d with the token. If d was removed from the cluster
// and has not forgotten its membership, d leaves, and join returns the error: the next attempt will
// succeed.
func (d *vipd) join(ctx context.Context, peer *vipd) error {
	token, _, err := peer.node.PKI.CreateToken(ctx, cluster.Use{TTL: time.Hour, Uses: 1})
	if err != nil {
		return err
	}
	if _, err = d.node.Joiner.Join(ctx, peer.host.address, token); errors.Is(err, cluster.ErrRemoved) || errors.Is(err, trust.ErrNotOfCluster) {
		err = errors.Join(err, d.leave(ctx))
	}
	return err
}

// admitted returns what a successful join has given the host: a vote, or a place in the cluster and
// the vote later, when there is a third host or this host has caught up.
func (d *vipd) admitted() membership {
	s := d.node.Status()
	if slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool { return m.ID == s.ID && m.Voter }) {
		return in
	}
	return waiting
}

func (w *world) isWaiting(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.ledger.members[id] == waiting
}

// isMember reports whether d is in the cluster. A host that was removed may not know that, but the leader does.
func (w *world) isMember(d *vipd) bool {
	own := d.node.Status()
	return own.Member && !slices.ContainsFunc(w.alive(), func(other *vipd) bool {
		s := other.node.Status()
		return s.Leading && !slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool { return m.ID == own.ID })
	})
}
