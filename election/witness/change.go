package witness

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
)

// This file reads and writes the witness's object, which has the whole state of a Raft voter. Several hosts change it,
// and the store offers no lock. So each write names the version from which it was computed, and the store rejects the
// write if that version is no longer the latest (Rule "condition"). After a rejection the change is computed again.
//
// A write may also promise the witness's vote to this host, which lets the host's lease rest on the witness. A write
// makes that promise if this host is degraded, which means that the other hosts do not answer. Two times matter for the
// promise. The writer counts the promise from before the write is sent, and a rival counts its wait from after its read
// has returned. So the delays of the store can only make the promise safer.
//
// One goroutine performs all requests, so this host's writes never race each other.

// storeTimeout limits one RPC to the witness, including all its requests to the
// store.
const storeTimeout = 2 * time.Second

// change is one operation on the witness's object. All queued changes are
// batched into one write.
type change struct {
	age time.Duration // maximum age of the cached object; 0 for no limit
	// apply modifies a copy of the object, and says whether to write it. It runs again on a newer version after a
	// conflict, so it must set all of its results on each run.
	apply func(*object) bool
	done  chan written // receives once, after the write or its failure
	err   error        // set before done receives
}

// written describes a completed write.
type written struct {
	sent     lease.Instant // the write's send time; 0 if nothing was written
	promised uint64        // the epoch from [lease.Stored.Degraded]; 0 if the write made no promise
}

// change applies a change to the object. It blocks for up to twice
// storeTimeout, plus the backoff of [Voter.work].
func (v *Voter) change(age time.Duration, apply func(*object) bool) (written, error) {
	c := &change{age: age, apply: apply, done: make(chan written, 1)}
	select {
	case v.changes <- c:
	case <-v.ending:
		return written{}, errStopped
	}
	return <-c.done, c.err
}

// read calls f with a version of the object that was current at most age ago.
func (v *Voter) read(age time.Duration, f func(*object)) error {
	_, err := v.change(age, func(o *object) bool {
		f(o)
		return false
	})
	return err
}

// Answers reports whether the object is readable. It blocks for up to twice
// storeTimeout.
func (v *Voter) Answers() bool { return v.read(1, func(*object) {}) == nil }

// work applies the queued changes until ctx is done.
func (v *Voter) work(ctx context.Context) {
	retry := backoff{immediate: 2, first: 25 * time.Millisecond, limit: 500 * time.Millisecond}
	for {
		var waiting []*change
		select {
		case c := <-v.changes:
			waiting = append(waiting, c)
		case <-ctx.Done():
			return
		}
		if wait := retry.wait(v.Now()); wait > 0 {
			select {
			case <-time.After(wait):
			case <-ctx.Done():
			}
		}
		// The queue is emptied after the pause, so that the changes which have arrived meanwhile share this write.
		for more := true; more; {
			select {
			case c := <-v.changes:
				waiting = append(waiting, c)
			default:
				more = false
			}
		}
		w, err := v.perform(ctx, waiting)
		retry.note(v.Now(), err)
		for _, c := range waiting {
			c.err = err
			c.done <- w
		}
	}
}

// perform applies a batch of changes in one conditional write, which succeeds
// only on the version that they were applied to (Rule "condition"). If another
// host has replaced the object, it retries on the newest version.
func (v *Voter) perform(ctx context.Context, waiting []*change) (w written, err error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	for {
		s, err := v.newest(ctx, waiting)
		if err != nil {
			return written{}, err
		}
		// Other goroutines read the cached version, and the write may fail, so the changes get a copy.
		next := *s.object
		next.Entries = slices.Clone(s.Entries)
		writes := false
		for _, c := range waiting {
			writes = c.apply(&next) || writes
		}
		if !writes {
			return written{}, nil
		}
		if w, err = v.swap(ctx, s.version, &next); !errors.Is(err, store.ErrConflict) {
			return w, err
		}
	}
}

// swap replaces one version of the object with next. Whatever its purpose, each
// write promises the vote to this host if it is degraded, and to nobody
// otherwise (Rule "stored promise").
func (v *Voter) swap(ctx context.Context, is store.Version, next *object) (written, error) {
	// The mode is read before the write is sent. If it changes meanwhile, the lease ignores this write.
	w := written{promised: v.Protocol.Stored.Degraded()}
	next.Promised = ""
	if w.promised != 0 {
		next.Promised = v.Self
	}
	// The count lets a reader tell an object that was rolled back from a new version.
	next.Count++
	sealed, err := next.seal(v.ID, v.Key)
	if err != nil {
		return w, err
	}
	// The promise counts from before the write is sent. A rival sees this version later, and so waits until after the
	// lease has ended.
	w.sent = v.Now()
	version, err := v.Register.Swap(ctx, is, sealed)
	now := v.Now()
	v.mu.Lock()
	defer v.mu.Unlock()
	v.store.note(w.sent, now, err)
	if err != nil { // the write may still have succeeded; only the next read will tell
		v.seen.stale = true
		return written{}, err
	}
	v.store.wrote(now.Sub(w.sent), len(sealed))
	v.seen = seen{object: next, version: version, since: now, fresh: now}
	return w, nil
}

// newest returns the cached object, or reads it if the cache is too old for any of the changes. Once the object was
// rolled back the call fails permanently, because the witness may have forgotten a vote or a promise.
func (v *Voter) newest(ctx context.Context, waiting []*change) (seen, error) {
	if v.isRolledBack() {
		return seen{}, errRolledBack
	}
	s := v.last()
	now := v.Now()
	if s.object != nil && !s.stale && !slices.ContainsFunc(waiting, func(c *change) bool { return c.age != 0 && now.Sub(s.fresh) > c.age }) {
		return s, nil
	}
	content, version, err := v.Register.Read(ctx, s.version)
	return v.recordRead(now, content, version, err)
}

// recordRead records the result of a read that was sent at sent. A version counts as
// observed from the moment its read completes (Rule "stored vote").
func (v *Voter) recordRead(sent lease.Instant, content []byte, version store.Version, err error) (seen, error) {
	// The clock is read after the response. The version was written before then, so a wait from this time outlasts the
	// writer's lease.
	now := v.Now()
	var o *object
	if err == nil {
		o, err = unseal(content, v.ID, v.Key)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	unchanged := errors.Is(err, store.ErrUnchanged)
	switch {
	case unchanged:
		v.seen.fresh = now
		v.seen.stale = false
		err = nil
	case errors.Is(err, store.ErrNone):
		err = errGone
	// The store has gone back in time, so the witness may have forgotten a vote or a promise.
	case err == nil && v.seen.object != nil && o.Count < v.seen.Count:
		v.store.lost = true
		err = errRolledBack
	}
	v.store.note(sent, now, err)
	if err != nil || unchanged {
		return v.seen, err
	}
	// Any new version restarts the wait, even with the same promise: the leader has renewed that promise.
	since := now
	if leftOut(ruleVersion) && v.seen.object != nil && v.seen.Promised == o.Promised {
		since = v.seen.since
	}
	v.seen = seen{object: o, version: version, since: since, fresh: now}
	return v.seen, nil
}

// Errors for a deleted or rolled-back object.
var (
	errGone = hint.New("the object of the witness is gone",
		"while both hosts are up, run `vipd witness remove` and then `vipd witness add`; and see who deletes objects there")
	errRolledBack = hint.New("the object of the witness was rolled back to an earlier version",
		"while both hosts are up, run `vipd witness remove` and then `vipd witness add`; "+
			"and switch off what restores or replicates objects there")
)

// The rules that builds for mutation tests can disable, see package lease.
const (
	ruleObservation = "stored vote"
	ruleVersion     = "stored vote: this very version"
	ruleSendTime    = "stored promise: send time"
)
