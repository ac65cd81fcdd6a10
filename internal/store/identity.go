package store

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

const (
	fetchTimeout    = 30 * time.Second // for one fetch of credentials, including the SDK's retries
	fetchRetryDelay = 2 * time.Second  // minimum time between fetches
	maxFetchDelay   = 30 * time.Second // maximum backoff after failed fetches
	staticRefresh   = 5 * time.Minute  // refresh interval for credentials that do not expire
	expiryMargin    = time.Second      // by which a stated expiry may be wrong, since it is in whole seconds
)

// A provider fetches the credentials that a cloud gives this machine.
type provider struct {
	cloud   string
	advice  string // the hint if there are none
	extends bool   // the cloud accepts expired credentials while it cannot issue new ones
	// fetch returns credentials and their expiry; the zero time if they have none. clientID selects one of
	// several identities, and may be empty.
	fetch func(ctx context.Context, clientID string) (keys, time.Time, error)
}

// identity caches a provider's credentials. A request waits only for the first
// ones; later ones are fetched in the background, at half the lifetime of the
// current ones. Azure may give out the same token until it has expired, so
// around the expiry each request waits for a fetch. While the provider fails, the
// old credentials stay in use for as long as the cloud accepts them.
type identity struct {
	provider
	clientID string

	mu       sync.Mutex
	cached   keys          // nil before the first success
	refused  bool          // the store has rejected the cached credentials
	expires  time.Time     // expiry of the cached credentials; zero for never
	err      error         // the last fetch's error
	delay    time.Duration // backoff after a failed fetch or rejected credentials
	fetched  time.Time     // when the last fetch ended
	due      time.Time     // when the next fetch may begin
	fetching chan struct{} // closed when the running fetch ends; nil if none runs
}

// keys returns the newest credentials, and starts a fetch if one is due.
func (i *identity) keys(ctx context.Context) (keys, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	now := time.Now()
	if i.fetching == nil && !now.Before(i.due) {
		i.fetching = make(chan struct{})
		go i.refresh(context.WithoutCancel(ctx))
	}
	unusable := i.cached == nil || i.refused || i.expired(now.Add(expiryMargin))
	if fetching := i.fetching; fetching != nil && i.err == nil && unusable {
		i.mu.Unlock()
		select {
		case <-fetching:
		case <-ctx.Done():
		}
		i.mu.Lock()
	}
	switch {
	case i.err != nil && (i.cached == nil || (i.expired(now) && !i.extends)):
		return nil, i.err
	case i.cached == nil:
		return nil, hint.Explain(context.Cause(ctx), "get the identity of this machine from "+i.cloud+": no answer in time", i.advice)
	}
	return i.cached, nil
}

func (i *identity) expired(now time.Time) bool { return !i.expires.IsZero() && !now.Before(i.expires) }

// refresh fetches credentials once.
func (i *identity) refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	fresh, expires, err := i.fetch(ctx, i.clientID)
	i.mu.Lock()
	defer i.mu.Unlock()
	close(i.fetching)
	if err == nil && !i.refused {
		i.delay = 0
	}
	i.delay = min(max(2*i.delay, fetchRetryDelay), maxFetchDelay)
	i.fetching = nil
	i.fetched = time.Now()
	i.err = nil
	if err != nil {
		i.err = fmt.Errorf("get the identity of this machine from %s: %w", i.cloud, err)
		i.schedule(i.delay)
		if hint.Of(err) == "" {
			i.err = hint.Add(i.err, i.advice)
		}
		return
	}
	i.cached = fresh
	i.expires = expires
	i.refused = false
	if expires.IsZero() {
		i.schedule(staticRefresh)
	} else {
		i.schedule(max(expires.Sub(i.fetched)/2, maxFetchDelay))
	}
}

// schedule sets the next fetch a pause after the last one, or just before the expiry if that comes first.
func (i *identity) schedule(pause time.Duration) {
	i.due = i.fetched.Add(pause)
	last := i.expires.Add(-expiryMargin)
	isOver := i.expires.Add(expiryMargin).Before(i.fetched) // also without an expiry
	if !isOver && last.Before(i.due) {
		i.due = last
	}
}

// noteRefusal brings the next fetch forward, since the identity may have been replaced.
func (i *identity) noteRefusal() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.refused = true
	i.schedule(i.delay)
}
