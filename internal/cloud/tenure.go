package cloud

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// State says whether the provider points at the holder. The values are part of the peer protocol and the status.
type State = string

// The states.
const (
	Pending   State = "pending"   // the provider has not confirmed, or has said otherwise since
	Confirmed State = "confirmed" // it points at the holder
	Repaired  State = "repaired"  // Confirmed, but it pointed elsewhere within the last minute
	Unknown   State = "unknown"   // it pointed at the holder when it last answered
)

const (
	fastInterval = 2 * time.Second  // between reads while late calls are likely
	fastPeriod   = 30 * time.Second // for how long they are
	// MaxPause is the longest time between two attempts, unless cloud.interval is longer.
	MaxPause = time.Minute

	applyTime    = 10 * time.Second // for the provider to apply an accepted claim, before it is repeated
	maxRefusals  = 3                // in a row, before the holder hands over
	freeClaims   = 3                // in a row, before a fight for the address is slowed down
	isolatedTime = 10 * time.Second // without an answer, while a standby gets one, before a new holder hands over
	repairedTime = time.Minute

	// SettleTime is how long after a confirmation a provider may still give an earlier answer, as EC2 does.
	SettleTime = 30 * time.Second
)

// tenure is what the holder knows about the provider in one term.
type tenure struct {
	term      uint64
	confirmed bool
	answered  bool      // a read has succeeded
	alert     time.Time // when the fast reads began
	repaired  time.Time
	stolen    bool
	settles   time.Time // until when a read that points elsewhere may be stale
	doubted   time.Time // of the first such read since the last confirmation; zero if there is none

	servesSome bool // the last read has found some secondary IPs here, and no standby can verify that it would get more
	blind      bool // a claim was accepted while the reads failed, and none has succeeded since

	readErr, claimErr error
	failures          int       // failed reads in a row
	failing           time.Time // since when no claim could be delivered
	refusals          int       // in a row

	claims    int // since the address last stayed for fastPeriod
	lastClaim time.Time
	accepted  time.Time // of the first claim that awaits its confirmation
}

// in returns what holds in a term in which this host serves. A term has one leader, so no other host can have claimed
// the address if that is the same term or the next one.
func (t *tenure) in(term uint64) tenure {
	if term == t.term {
		return *t
	}
	if t.confirmed && term == t.term+1 {
		return tenure{term: term, confirmed: true, settles: t.settles}
	}
	return tenure{term: term}
}

// found records that the provider points at this host.
func (t *tenure) found() {
	if t.stolen {
		t.repaired = time.Now()
	}
	if !t.confirmed && t.doubted.IsZero() { // a repair in doubt does not prolong the time, which would hide a fight
		t.settles = time.Now().Add(SettleTime)
	}
	if !t.confirmed {
		t.alert = time.Now()
	} else if time.Since(t.lastClaim) > fastPeriod {
		t.claims = 0
	}
	*t = tenure{
		term: t.term, confirmed: true, answered: true, alert: t.alert, repaired: t.repaired, settles: t.settles, claims: t.claims, lastClaim: t.lastClaim,
	}
}

// missed records that the provider points elsewhere, and reports whether a claim is due.
func (t *tenure) missed() bool {
	t.readErr = nil
	t.failures = 0
	if t.claimErr == nil {
		t.failing = time.Time{}
		t.refusals = 0
	}
	t.suspectTheft()
	t.confirmed = false
	t.answered = true
	t.blind = false
	return time.Since(t.lastClaim) >= t.claimPause()
}

// suspectTheft judges a read that points elsewhere. Until the provider has settled, that only casts doubt on its
// confirmation. The claim is repeated all the same, since the read may be true.
func (t *tenure) suspectTheft() {
	switch {
	case !t.confirmed && t.doubted.IsZero():
	case time.Now().Before(t.settles):
		t.doubted = cmp.Or(t.doubted, time.Now())
	default:
		t.stolen = true
		t.doubted = time.Time{}
	}
}

// claimPause is the least time between the last claim and the next.
func (t *tenure) claimPause() time.Duration {
	switch {
	case t.claimErr != nil:
		return backoff(t.claims, MaxPause)
	case !t.accepted.IsZero():
		return max(applyTime, backoff(t.claims, MaxPause))
	}
	return backoff(t.claims-freeClaims, fastPeriod)
}

// unanswered records a failed read.
func (t *tenure) unanswered(err error) {
	t.readErr = err
	t.failures++
	if !t.confirmed {
		t.fail(err)
	}
}

// mayClaimBlindly reports whether a claim is due although a read has failed with err. Providers limit and authorize reads
// and writes separately. A holder that has read in its term knows more than such a claim could change.
func (t *tenure) mayClaimBlindly(err error) bool {
	answers := errors.Is(err, ErrThrottled) || errors.Is(err, ErrRefused)
	return answers && !t.answered && !t.blind && time.Since(t.lastClaim) >= t.claimPause()
}

// claimed records the result of a claim.
func (t *tenure) claimed(err error) {
	t.claims++
	t.lastClaim = time.Now()
	t.claimErr = err
	if err != nil {
		t.fail(err)
		return
	}
	t.accepted = cmp.Or(t.accepted, time.Now())
	t.failing = time.Time{}
	t.refusals = 0
	t.blind = t.readErr != nil
}

func (t *tenure) fail(err error) {
	switch {
	case errors.Is(err, ErrRefused):
		t.refusals++
	case errors.Is(err, ErrThrottled): // rate limits are per account, so no other host would do better
		t.failing = time.Time{}
		t.accepted = time.Time{}
	default:
		t.failing = cmp.Or(t.failing, time.Now())
		t.accepted = time.Time{}
	}
}

// pause returns the time from the end of an attempt to the next.
func (t *tenure) pause(ended time.Time, interval time.Duration) time.Duration {
	usual := interval
	if !t.confirmed || ended.Sub(t.alert) < fastPeriod {
		usual = min(fastInterval, interval)
	}
	if t.readErr == nil && t.claimErr != nil { // nothing will change before the next claim
		return max(usual, t.claimPause()-ended.Sub(t.lastClaim))
	}
	return max(usual, retryPause(t.readErr, t.failures, usual, interval))
}

// retryPause returns the pause after a number of failed calls in a row, of which err is the last.
func retryPause(err error, failures int, usual, interval time.Duration) time.Duration {
	switch {
	case err == nil:
		return usual
	case errors.Is(err, ErrThrottled):
		return max(usual, backoff(failures+1, MaxPause))
	}
	return backoff(failures, min(interval, MaxPause))
}

// backoff returns 0, 2 s, 4 s and so on, up to limit.
func backoff(n int, limit time.Duration) time.Duration {
	if n <= 0 {
		return 0
	}
	return wait.Backoff(min(n, 10), time.Second, limit)
}

func (t *tenure) state() (State, error) {
	err := cmp.Or(t.readErr, t.claimErr)
	mayBeStale := err == nil && time.Since(t.doubted) < applyTime
	switch {
	case !t.confirmed && !mayBeStale:
		return Pending, err
	case t.readErr != nil:
		return Unknown, t.readErr
	case time.Since(t.repaired) < repairedTime:
		return Repaired, nil
	}
	return Confirmed, nil
}

// verdict returns why the holder should hand over, or nil. A fault that all hosts share is no reason, so a refusal or
// a lack of answers counts only if a standby has verified its own access. Its last verification may be older than the outage, and needs time to fail.
func (t *tenure) verdict(s Settings, othersReach bool) error {
	isolated := isolatedTime
	if t.answered {
		isolated += s.Interval + s.readTimeout()
	}
	switch err := cmp.Or(t.readErr, t.claimErr); {
	case t.confirmed, t.servesSome, t.blind:
	case othersReach && t.refusals >= maxRefusals:
		return err
	case othersReach && !t.failing.IsZero() && time.Since(t.failing) >= isolated:
		return fmt.Errorf("only other hosts reach the provider: %w", err)
	case err == nil && !t.accepted.IsZero() && time.Since(t.accepted) >= s.Timeout:
		return fmt.Errorf("the provider accepts the claims, but has not confirmed one within %s", s.Timeout)
	}
	return nil
}
