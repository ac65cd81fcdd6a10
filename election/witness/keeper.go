package witness

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/lease"
)

// This file decides when a leader's lease depends on the witness, and does the reads and writes that Raft does not ask
// for. T is the failure detection timeout.
//
// In normal mode the other hosts acknowledge the leader, and the object is hardly touched. In degraded mode they do
// not. The leader then rewrites the object regularly, and each write promises it the witness's vote. The leader must
// change to that mode early enough for the first write to complete before its lease ends.
//
// The timing here affects only availability and cost. Safety needs one order: [lease.Stored.Cut] takes the promise out
// of the lease before a write withdraws it.

const (
	checkInterval = 30 * time.Second // between reads in normal mode
	writeInterval = 24 * time.Hour   // between writes in normal mode, so that no store expires the object
)

// keeper switches between normal and degraded mode. Only the goroutine of
// [Voter.maintain] uses it.
type keeper struct {
	*Voter
	routine     backoff       // for non-urgent requests; guarded by [Voter.checking]
	term        uint64        // the last term in which the keeper has seen this host leading
	led         lease.Instant // when the keeper first saw this host leading term
	promptSince lease.Instant // since when the other hosts have responded promptly; 0 if they do not
	renewed     lease.Instant // start of the last write that the keeper initiated
}

// maintain maintains the object until ctx is done. While the other hosts respond,
// that is just an occasional read.
func (v *Voter) maintain(ctx context.Context) {
	k := &keeper{Voter: v, routine: backoff{first: time.Second, limit: 5 * time.Second}}
	for wait := time.Duration(0); ; {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		wait = k.step()
	}
}

// step does what is due and returns the delay until the next step. Raft may enter a later term at any time, so the term
// is read before and after the check for leadership: the witness's promise counts for the leader of a term (Rule
// "stored promise").
func (k *keeper) step() time.Duration {
	for {
		term := k.Raft.Term()
		switch leading := k.Leading(); {
		case k.Raft.Term() != term:
		case leading:
			return k.lead(term)
		default:
			return k.follow()
		}
	}
}

// lead enters degraded mode before the other hosts count as failed, and returns
// to normal mode once they have responded for a while. It returns the delay
// until the next step. The thresholds of 3/8 T and T/4 exceed T/5, the longest
// gap between heartbeats.
func (k *keeper) lead(term uint64) time.Duration {
	now := k.Now()
	detect := k.Protocol.Detect()
	if !slices.Contains(k.Raft.Voters(), k.ID) {
		if k.Protocol.Stored.Degraded() != 0 {
			k.enterNormalMode("the witness has no vote")
		}
		k.check(checkInterval)
		return detect
	}
	if term != k.term {
		k.term = term
		k.led = now
		k.promptSince = 0
	}
	// A new leader has no acknowledgement yet, so the silence counts from its election.
	heard := max(k.Protocol.Stored.Heard(term), k.led)
	switch age := now.Sub(heard); {
	case age >= detect*3/8:
		k.degrade()
		fallthrough
	case age >= detect/4:
		k.promptSince = 0
	case k.promptSince == 0:
		k.promptSince = now
	}
	degraded := k.Protocol.Stored.Degraded() != 0
	switch {
	// The mode stays until the other hosts have answered for a while, so that it does not flap, and until they have all
	// committed entries.
	case degraded && k.promptSince != 0 && now.Sub(k.promptSince) > max(4*detect, 2*time.Second) && k.CaughtUp():
		k.enterNormalMode("the other hosts answer: the lease depends on them again")
	case degraded && k.promptSince == 0 && now.Sub(k.renewed) >= k.renewal(), now.Sub(k.renewed) >= writeInterval:
		k.renewed = now
		k.running.Go(func() { _ = k.renew(term) }) // the next one is due in time
	case !degraded && k.last().promisedTo(k.Self): // withdrawing the promise has failed
		k.inBackground(false, k.withdraw)
	case k.lacksBound(term):
		k.inBackground(false, func() error { return k.renew(term) })
	default:
		k.check(checkInterval)
	}
	if degraded {
		return detect / 8
	}
	return max(heard.Add(detect*3/8).Sub(k.Now()), detect/40)
}

// lacksBound reports whether the object, which this host has written in term, has another bound than this host. The
// bound is the longest T that any member may use; a rival takes the length of its wait from it.
func (k *keeper) lacksBound(term uint64) bool {
	o := k.last().object
	return o != nil && o.Term == term && o.Bound != k.Protocol.Bound()
}

// degrade enters degraded mode, in which the lease also depends on the witness.
func (k *keeper) degrade() {
	if k.Protocol.Stored.Degraded() == 0 {
		k.Log.Debug("the other host is slow to answer: the lease now also depends on the witness")
		k.Protocol.Stored.Degrade()
		k.renewed = 0
	}
}

// enterNormalMode returns to normal mode and then withdraws the promise.
func (k *keeper) enterNormalMode(why string) {
	k.Log.Debug("the lease no longer depends on the witness", zap.String("reason", why))
	// A rival may take the vote as soon as the promise is withdrawn, so the lease must have stopped resting on the
	// promise by then (Rule "cut").
	k.Protocol.Stored.Cut()
	k.running.Go(func() { _ = k.withdraw() }) // the next step retries
}

// withdraw rewrites the object if it holds a promise to this host. The new
// version promises nothing, see [Voter.swap].
func (k *keeper) withdraw() error {
	_, err := k.change(0, func(o *object) bool { return o.Promised == k.Self })
	return err
}

// renew writes the object as the leader of term. In degraded mode, a failed
// write is retried until the next renewal is due. Each retry is a separate
// write, based on a fresh read and counted from its own send time (Rule "stored
// promise").
func (k *keeper) renew(term uint64) error {
	for began := k.Now(); ; {
		leads := false
		w, err := k.change(0, func(o *object) bool {
			leads = o.Term <= term && k.Raft.Term() == term
			if leads {
				o.adoptTerm(term)
				o.Bound = k.Protocol.Bound()
			}
			return leads
		})
		if err == nil && leads {
			k.creditWrite(term, w)
		}
		if err == nil || errors.Is(err, errStopped) || k.Protocol.Stored.Degraded() == 0 || k.Now().Sub(began) >= k.renewal() {
			return err
		}
	}
}

// follow withdraws an obsolete promise to this host. A follower also reads the object before the leader counts as
// failed, because the wait for another member's promise to expire starts with that read. The result is the delay until
// the next step.
func (k *keeper) follow() time.Duration {
	now := k.Now()
	// A lease can outlast the leadership, as after `vipd restart`, and a candidate needs the promise that came with the
	// witness's vote. Neither must be cut.
	if _, lease := k.Protocol.Current(); lease == 0 && (k.Protocol.Stored.Degraded() != 0 || k.last().promisedTo(k.Self)) && !k.Raft.Campaigning(k.Raft.Term()+1) {
		k.enterNormalMode("this host does not lead")
	}
	heard, _ := k.Protocol.LastHeard()
	if silent := now.Sub(heard); silent < k.Protocol.Detect()/2 {
		k.check(checkInterval)
		return k.Protocol.Detect()/2 - silent
	}
	k.check(k.renewal() / 10)
	return k.renewal() / 10
}

// check reads the object, unless a request is in flight or the cached version
// was current at most age ago.
func (k *keeper) check(age time.Duration) {
	if k.Now().Sub(k.last().fresh) > age {
		k.inBackground(age < checkInterval, func() error { return k.read(age, func(*object) {}) })
	}
}

// inBackground starts a request, unless one is in flight, or it is not urgent
// and the last one has just failed.
func (k *keeper) inBackground(urgent bool, request func() error) {
	if k.checking.Swap(true) {
		return
	}
	if !urgent && k.routine.wait(k.Now()) > 0 {
		k.checking.Store(false)
		return
	}
	k.running.Go(func() {
		defer k.checking.Store(false)
		err := request()
		k.routine.note(k.Now(), err)
	})
}
