package simulate

import (
	"context"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/vipd/vipd/internal/diag"
)

// This file has the events of the profile [Slowness] in which disks answer with an error for minutes.

// diskErrors returns those events.
func (r slowRound) diskErrors() []func() {
	return []func(){r.failStandbysDisks, r.failAllDisks, r.failHoldersDisk, r.crashOnReserve}
}

// diskOutage is a time in which the disks of some hosts cannot be written.
type diskOutage struct {
	slowRound
	failing []*host
	errno   syscall.Errno
	daemons map[*host]*vipd // those that must outlive it
}

// failDisks makes the disks of some hosts full, read-only or faulty, in all groups.
func (r slowRound) failDisks(hosts ...*host) diskOutage {
	errnos := []syscall.Errno{syscall.ENOSPC, syscall.EROFS, syscall.EIO}
	o := diskOutage{r, hosts, errnos[r.rng.below(len(errnos))], make(map[*host]*vipd)}
	for _, h := range hosts {
		r.timeline.add(h.name, "disk fails from now on: %v", o.errno)
		o.daemons[h] = r.daemonOf(h)
		o.set(h, true)
	}
	return o
}

func (o diskOutage) set(h *host, fails bool) {
	var faults diskFaults
	switch {
	case o.errno == syscall.ENOSPC:
		h.diskFull.Store(fails)
	case fails && o.errno == syscall.EROFS:
		faults.readOnly = true
	case fails:
		faults.fails = 1
	}
	for _, part := range h.parts() {
		part.disk.set(faults)
	}
}

// mustName demands that the status of a host names its data directory and the error soon.
func (o diskOutage) mustName(h *host) {
	names := func(d diag.Diagnostic) bool {
		return d.Code == diag.CodeDiskTrouble && strings.Contains(d.Text, "data directory") && strings.Contains(d.Text, o.errno.Error())
	}
	named := o.within(o.patience(), func() bool {
		d := h.session()
		if d == nil {
			return false
		}
		s, err := d.operators.Status(context.Background())
		return err == nil && slices.ContainsFunc(s.Complete().Diagnostics, names)
	})
	o.judge(invDiskErrorIsShown, named).orFail("the status of %s does not say %q", h.name, o.errno.Error())
}

// end repairs the disks after up to two minutes, and demands that all is well again without an operator.
func (o diskOutage) end() {
	time.Sleep(o.rng.upTo(2 * time.Minute))
	for _, h := range o.failing {
		time.Sleep(o.rng.upTo(500 * time.Millisecond / time.Duration(len(o.failing))))
		o.timeline.add(h.name, "disk recovers")
		o.set(h, false)
	}
	troubled := func(h *host) bool {
		return slices.ContainsFunc(h.parts(), func(part *host) bool {
			d := part.session()
			return d == nil || d.node.DiskFails()
		})
	}
	recovered := o.within(o.patience(), func() bool { return !slices.ContainsFunc(o.failing, troubled) })
	o.judge(invDiskErrorEnds, recovered).orFail("a host still reports its disk %s after the repair", o.patience())
	for h, d := range o.daemons {
		o.judge(invDiskErrorEndsNoDaemon, o.daemonOf(h) == d).orFail("the daemon of %s has ended: %v", h.name, o.errno)
	}
}

// mustCommit demands that the log advances after an outage.
func (o diskOutage) mustCommit() {
	o.awaitServed("the repair of disks")
	if holders := o.holders(); holders != nil {
		err := o.write(holders[0])
		o.judge(invDiskErrorEnds, err == nil).orFail("the log does not advance after the repair: %v", err)
	}
}

// failStandbysDisks fails the disks of all standbys. With three hosts or more, one of them then restarts, and another goes
// off for a while, so that the lease rests on members that cannot write.
func (r slowRound) failStandbysDisks() {
	holder := r.holder()
	if slices.ContainsFunc(r.holders(), func(h *host) bool { return h != holder }) { // one group's standby holds another
		return
	}
	standbys := r.others(holder)
	r.mustServeDuring(invDiskErrorKeepsVIP, "errors of the standbys' disks", func() {
		o := r.failDisks(standbys...)
		r.running.Go(func() { _ = r.write(holder) })
		for _, h := range standbys {
			o.mustName(h)
		}
		if len(standbys) > 1 {
			for _, h := range standbys[:2] {
				h.retire()
				time.Sleep(r.rng.upTo(r.patience()))
				h.reinstate()
				time.Sleep(r.patience())
				o.daemons[h] = r.daemonOf(h)
				o.mustName(h)
			}
		}
		o.end()
		o.mustCommit()
	})
}

// failAllDisks fails every disk, as shared storage does.
func (r slowRound) failAllDisks() { r.outlastErrors(r.hosts...) }

// outlastErrors fails disks that include the holder's, where no other host could take over.
func (r slowRound) outlastErrors(hosts ...*host) {
	holder := r.holder()
	r.mustServeDuring(invDiskErrorKeepsVIP, "errors of the holder's disk", func() {
		o := r.failDisks(hosts...)
		err := r.write(holder)
		r.judge(invDiskErrorIsShown, err != nil && strings.Contains(err.Error(), o.errno.Error())).orFail("a command returns %v", err)
		o.mustName(holder)
		o.end()
		o.mustCommit()
	})
}

// failHoldersDisk fails only the holder's disk. A pair's holder stays while it is healthy.
func (r slowRound) failHoldersDisk() {
	holder := r.holder()
	if r.profile.Pair != "" {
		r.outlastErrors(holder)
		return
	}
	o := r.failDisks(holder)
	_ = r.write(holder) // an idle member notices nothing
	limit := r.hangLimit() + r.patience()
	replaced := r.within(limit, func() bool { return slices.ContainsFunc(r.others(holder), r.reaches) })
	r.judge(invHungHolderYields, replaced).orFail("no other host serves %s after the disk of %s began to fail", limit, holder.name)
	o.mustName(holder)
	o.end()
	o.mustCommit()
}

// crashOnReserve fills all disks but for the reserve of their logs, until each daemon has failed to take a snapshot. The
// holder then crashes.
func (r slowRound) crashOnReserve() {
	if !r.rng.in(3) { // it takes long
		return
	}
	set := func(faults diskFaults) {
		for _, h := range r.hosts {
			for _, part := range h.parts() {
				part.disk.set(faults)
			}
		}
	}
	r.timeline.add("nemesis", "all disks are full but for their reserves")
	set(diskFaults{onReserve: true})
	defer set(diskFaults{})
	holder := r.holder()
	r.mustServeDuring(invDiskErrorKeepsVIP, "failures of snapshots", func() {
		const snapshotDue = 130 // entries
		for range snapshotDue {
			r.running.Go(func() { _ = r.write(holder) })
			time.Sleep(r.slowestFlush(r.hosts) / 2)
		}
		time.Sleep(4*time.Minute + r.patience()) // Raft looks at the log at least that often
	})
	if !r.failed() {
		r.crashHolder()
	}
}
