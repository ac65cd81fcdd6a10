package dirty

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
)

// This file writes this host's record to the cluster's log, and takes over what others have written there.
//
// Every write is a compare-and-set on [Record.Number]. A write that has timed out may still be committed later, so the
// keeper never assumes that a write has failed. A start needs a committed record that no write in flight can replace:
// otherwise an old "clean" could arrive after the mark, and let another host start too.

// ownRecord returns the newest version of this host's record. Once the leader has named that record, no other counts:
// a copy of the log that lags may have a dirty one of the machine's former ID, which has become clean since.
func (k *Keeper) ownRecord() Record {
	all := k.Records()
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.ownIn(filter(all, func(r Record) bool { return k.key == "" || r.Key == k.key }))
}

// ownIn returns this host's record in all, or the one that comes before its first.
func (k *Keeper) ownIn(all []Record) Record {
	self := k.log.Self()
	if i := slices.IndexFunc(all, self.owns); i >= 0 {
		return all[i]
	}
	return Record{Key: self.ID}
}

// outdated reports whether the log may lack something about this host.
func (k *Keeper) outdated() bool {
	latest := k.ownRecord()
	k.mu.Lock()
	defer k.mu.Unlock()
	_, isDue := k.compare(latest)
	return isDue
}

// isFinal reports whether no write that is still in flight can replace the own record r. An earlier process has sent
// at most the number after the last one that it knew, so any record of this process has overtaken its writes. The
// caller holds k.mu.
func (k *Keeper) isFinal(r Record) bool {
	return r.Process == k.process && k.attempted <= r.Number
}

// hasFinalRecord is [Keeper.isFinal] for the newest version of the own record.
func (k *Keeper) hasFinalRecord() bool {
	latest := k.ownRecord()
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.isFinal(latest)
}

// compare returns what may run on this host, and whether the record r must be replaced to say so. The caller holds
// k.mu.
func (k *Keeper) compare(r Record) (runs []Run, isDue bool) {
	// Another host's proof in r is accepted before the comparison. Otherwise this host would write back the runs that
	// the proof has removed.
	if r.Process == k.process {
		k.follow(r)
	}
	if len(k.own.runs(false)) > 0 { // spares the other hosts the cost
		k.rescope()
	}
	runs = k.own.runs(false)
	k.own.noteTenures(runs)
	unchanged := reflect.DeepEqual(runs, r.Runs) && maps.Equal(k.own.tenures, r.Tenures)
	// Equal contents are not enough while something may run: an outstanding write could still replace the record.
	return runs, !unchanged || (len(runs) > 0 && !k.isFinal(r))
}

// next returns the write that must follow the record r, or nil. A host of a fencing pair makes its record final even
// if it is clean, for [Keeper.IsClean]. The caller holds k.mu.
func (k *Keeper) next(r Record) *Record {
	runs, isDue := k.compare(r)
	if !isDue && (k.isFinal(r) || !k.log.IsFencingPair()) {
		return nil
	}
	self := k.log.Self()
	self.Boot = k.boot
	self.Process = k.process
	// The machine has joined again. The groups' logs still know it by its old ID.
	if r.ID != self.ID {
		r.Former = r.ID
	}
	return &Record{
		Key: r.Key, Number: r.Number + 1, Report: r.Number + 1, Writer: self, Former: r.Former,
		Runs: runs, Tenures: maps.Clone(k.own.tenures),
	}
}

// follow applies a version of the own record that is no earlier than this process: this process inherits what an
// earlier process has left, and accepts the proofs of other hosts. The caller holds k.mu.
func (k *Keeper) follow(r Record) {
	before := k.basis
	if r.Number <= before.Number {
		return
	}
	k.basis = r
	switch {
	// The host has not written since, so whatever is missing was removed by another host's proof.
	case r.Report == before.Report:
		proved := func(run Run) bool {
			return slices.ContainsFunc(before.Runs, run.sameTenure) && !slices.ContainsFunc(r.Runs, run.sameTenure)
		}
		// A confirmation or an expired watchdog may be mistaken, so it does not excuse what this host sees running.
		if r.Presumed > before.Number {
			k.own.acceptProof(proved)
		} else {
			k.own.acceptFence(proved)
		}
	case r.Process != k.process:
		k.inherit(r)
	}
}

// inherit takes over the record of an earlier process. The caller holds k.mu.
func (k *Keeper) inherit(r Record) {
	for group, term := range r.Tenures {
		k.own.tenures[group] = cmp.Or(k.own.tenures[group], term)
	}
	k.guard.due.Send() // it drops those of the groups without fencing
	// That process has stopped everything, and only lacked a quorum to say so.
	if r.Process == cmp.Or(k.endedClean, k.log.EndedClean()) {
		return
	}
	rebooted := r.Boot != k.boot && r.Boot != "" && k.boot != ""
	if rebooted {
		r.Runs = k.own.afterReboot(r.Runs)
	}
	k.own.inherit(unguarded(r.Runs), rebooted)
	k.inherited.Send()
}

// unguarded returns runs without their timeouts. Only this host's note says what its watchdog is armed for.
func unguarded(runs []Run) []Run {
	runs = slices.Clone(runs)
	for i := range runs {
		runs[i].Watchdog = 0
	}
	return runs
}

// sync makes one attempt to write this host's state, and returns the records as of that write or later.
func (k *Keeper) sync(ctx context.Context) ([]Record, error) {
	select {
	case k.turn <- struct{}{}:
		defer func() { <-k.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	var all []Record
	latest := k.ownRecord()
	for attempt := range maxWrites {
		var next *Record
		k.mu.Lock()
		// Nothing is written before the leader has named this host's record. The first round of a process so only
		// reads, and inherits what an earlier process has left.
		if latest.Key == k.key {
			next = k.next(latest)
			if next != nil {
				// The number is noted before the write is sent, since a write that fails may still be committed.
				k.attempted = max(k.attempted, next.Number)
			}
		}
		k.mu.Unlock()
		// The first attempt always asks the leader, even with nothing to write. A survey relies on the call, because a
		// survey must read the other records after its own mark is committed.
		if next == nil && attempt > 0 {
			return all, nil
		}
		var err error
		if all, err = k.log.Write(ctx, next); err != nil {
			return nil, err
		}
		latest = k.applyAnswer(all)
	}
	return nil, errContended
}

// applyAnswer takes the records that the leader has returned, and returns the own one.
func (k *Keeper) applyAnswer(all []Record) Record {
	r := k.ownIn(all)
	k.mu.Lock()
	defer k.mu.Unlock()
	// A proof has cleared the record of the machine's former ID, and so has voided all writes to it that are in flight.
	// The new record has its own numbers.
	if k.key != "" && k.key != r.Key {
		k.basis = Record{}
		k.attempted = 0
	}
	k.key = r.Key
	k.seen = all
	k.follow(r)
	return r
}
