package simulate

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/vip"
)

// This file has the events of the profile [Slowness]. Each begins in a cluster that has settled, and says what its clients
// and its operator may see while disks, processors and links are slow.

// hangLimit is H of docs/design.md.
func (r slowRound) hangLimit() time.Duration { return max(r.detect, 4*time.Second) }

// holder returns the host that serves the default group.
func (r slowRound) holder() *host { return r.holders()[0] }

// operate runs an operator's command on a host, and waits for its result.
func (r slowRound) operate(h *host, what string, command func(context.Context, *vipd) error) error {
	d := r.world.await(func() *vipd { return r.daemonOf(h) })
	ctx, cancel := context.WithTimeout(context.Background(), r.commandTimeout()+r.patience())
	defer cancel()
	r.timeline.add(h.name, "operator: %s", what)
	err := command(ctx, d)
	r.timeline.add(h.name, "operator: %s: %s", what, orDone(err))
	return err
}

// write has an entry written to the log of the default group, which changes nothing.
func (r slowRound) write(h *host) error {
	return r.operate(h, "a barrier", func(ctx context.Context, d *vipd) error {
		_, err := d.node.CommittedStatus(ctx)
		return err
	})
}

// askTransfer asks a host for a switchover of the default group.
func (r slowRound) askTransfer(h, to *host) error {
	return r.operate(h, "transfer "+to.name, func(ctx context.Context, d *vipd) error {
		_, err := d.operators.Transfer(ctx, control.Transfer{Node: to.name})
		return err
	})
}

// mustShow demands that the status of each host has a code soon.
func (r slowRound) mustShow(code diag.Code) {
	for _, h := range r.hosts {
		shown := r.within(5*time.Second+2*r.detect, func() bool {
			d := h.session()
			if d == nil {
				return false
			}
			s, err := d.operators.Status(context.Background())
			return err == nil && diag.Has(s.Complete().Diagnostics, code)
		})
		r.judge(invSlownessIsShown, shown).orFail("the status of %s lacks %s", h.name, code)
	}
}

// command freezes and thaws the cluster from any host.
func (r slowRound) command() {
	h := r.hosts[r.rng.below(len(r.hosts))]
	r.mustServeDuring(invSlowHolderStays, "a freeze and a thaw", func() {
		err := r.operate(h, "freeze", func(ctx context.Context, d *vipd) error { return d.node.Orders.Freeze(ctx) })
		r.judge(invSlowProcedures, err == nil).orFail("a freeze fails: %v", err)
		r.startThaw()
		err = r.operate(h, "thaw", func(ctx context.Context, d *vipd) error { return d.node.Orders.Thaw(ctx) })
		r.judge(invSlowProcedures, err == nil).orFail("a thaw fails: %v", err)
		if flush := r.slowestFlush(r.hosts); 2*flush > r.detect/2+100*time.Millisecond {
			r.mustShow(diag.CodeDiskSlow)
		}
	})
}

// stall makes the disks of some hosts hang, in all groups. They recover within half a second of each other.
func (r slowRound) stall(hosts []*host) (end func()) {
	set := func(h *host, f func() diskFaults) {
		for _, part := range h.parts() {
			part.disk.set(f())
		}
	}
	for _, h := range hosts {
		r.timeline.add(h.name, "disk stalls")
		set(h, func() diskFaults { return diskFaults{hang: make(chan struct{})} })
	}
	return func() {
		for _, h := range hosts {
			time.Sleep(r.rng.upTo(500 * time.Millisecond / time.Duration(len(hosts))))
			r.timeline.add(h.name, "disk recovers")
			set(h, func() diskFaults { return diskFaults{} })
		}
	}
}

func (r slowRound) stallStandbys() {
	holders := r.holders()
	if slices.ContainsFunc(holders, func(h *host) bool { return h != holders[0] }) { // one group's standby holds another
		return
	}
	// The witness or the casting vote gives the holder a quorum alone.
	r.outlastStall(r.others(holders[0]), len(r.hosts) > 2)
}

func (r slowRound) stallAll() { r.outlastStall(r.hosts, true) }

// outlastStall stalls some disks for up to two minutes, while an operator writes an entry or asks for a switchover. blocks
// says that the log cannot advance without those disks.
func (r slowRound) outlastStall(hosts []*host, blocks bool) {
	holder := r.holder()
	to := r.others(holder)[0]
	r.mustServeDuring(invSlowHolderStays, "a stall of disks", func() {
		end := r.stall(hosts)
		if slices.Contains(hosts, to) && r.rng.in(2) {
			_ = r.askTransfer(holder, to) // it must be refused, which the holder's service shows
		}
		r.running.Go(func() { _ = r.write(holder) })
		time.Sleep(r.hangLimit() + 4*r.flush[holder])
		if blocks {
			r.mustShow(diag.CodeLogStalled)
		}
		time.Sleep(r.rng.upTo(2 * time.Minute))
		end()
		time.Sleep(r.patience())
		err := r.write(holder)
		r.judge(invSlowProcedures, err == nil).orFail("the log does not advance after the stall: %v", err)
	})
}

// hangHolder stalls only the holder's disk. A pair's holder stays while it is healthy.
func (r slowRound) hangHolder() {
	holder := r.holder()
	if r.profile.Pair != "" {
		r.outlastStall([]*host{holder}, true)
		return
	}
	end := r.stall([]*host{holder})
	defer end()
	r.running.Go(func() { _ = r.write(holder) })
	limit := r.hangLimit() + r.patience()
	replaced := r.within(limit, func() bool { return slices.ContainsFunc(r.others(holder), r.reaches) })
	r.judge(invHungHolderYields, replaced).orFail("no other host serves %s after the disk of %s began to hang", limit, holder.name)
}

// crashHolder cuts the holder's power. Without a witness and without fencing, the failover has a bound. The host returns
// when a successor has served for a while, and must not disturb it.
func (r slowRound) crashHolder() {
	holder := r.holder()
	bound := r.detect + 12*r.slowestFlush(r.others(holder)) + r.margin()
	if rate := r.announceRate(); rate > 0 && r.profile.Pair != "" { // each group's probes wait for the operator's limit
		bound += time.Duration(vip.Questions*len(r.worlds())) * time.Second / time.Duration(rate)
	}
	if r.profile.Stored || r.profile.Fenced {
		bound += r.patience() + time.Minute
	}
	holder.retire()
	began := time.Now()
	defer holder.reinstate()
	hasHolders := func() bool {
		return !slices.ContainsFunc(r.worlds(), func(w *world) bool { return w.serving(false) == nil })
	}
	time.Sleep(r.detect / 2)
	took := r.within(bound-time.Since(began), hasHolders)
	if r.judge(invSlowFailover, took).orFail("a group has no holder %s after the crash", bound) {
		return
	}
	r.timeline.add("run", "the failover has taken %s of %s", time.Since(began), bound)
	openings := r.openings()
	served := r.within(r.patience()+time.Minute, func() bool { return r.holders() != nil })
	if r.judge(invSlowFailover, served && r.openings() == openings).orFail("the first holder after the crash has not served") {
		return
	}
	r.mustServeDuring(invSlowFailover, "the time after a failover", func() {
		time.Sleep(r.rng.upTo(r.patience()))
		holder.reinstate()
		time.Sleep(r.patience())
	})
}

func (r slowRound) startAll() {
	for _, h := range r.hosts {
		h.retire()
	}
	time.Sleep(2 * r.detect)
	for _, h := range r.hosts {
		time.Sleep(r.rng.upTo(r.detect))
		h.reinstate()
	}
	r.awaitServed("a start of all hosts")
}

// joinAgain replaces the disk of a standby, which [slowRound.settle] then joins.
func (r slowRound) joinAgain() {
	standby := r.others(r.holder())[0]
	if len(r.hosts) == 2 || slices.Contains(r.holders(), standby) {
		return
	}
	standby.retire()
	standby.wipe()
	standby.reinstate()
}
