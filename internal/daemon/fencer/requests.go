package fencer

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file keeps track of the fences whose outcome is unknown. A device may switch a host off long after its agent has
// failed or was killed. If that host had taken over the service meanwhile, the fence would cause a second outage.
//
// So a request is open from before the call of its device until its outcome is known, or the device's horizon has
// passed. Meanwhile the request's target starts nothing and fences nobody. The host that makes a request keeps the
// request on its disk, since a pair fences without a log, and in the cluster's log as soon as there is a quorum.

// request is a [fence.Request] on this host's clock.
type request struct {
	fence.Request
	// by is the ID of the member that has made it.
	by string
	// began and until are when it was made, and when it can no longer take effect.
	began, until time.Time
}

// requestAt converts the durations of a request that were true at the time seen.
func requestAt(r fence.Request, by string, seen time.Time) request {
	return request{Request: r, by: by, began: seen.Add(-r.Age), until: seen.Add(r.Left)}
}

func (r request) isOver() bool { return !time.Now().Before(r.until) }

func (r request) target() dirty.Identity {
	return dirty.Identity{ID: r.Host, Name: r.Name, Address: r.Address}
}

// sighting identifies one state of a request. A request whose agent has ended gets a new horizon, which counts from
// when that state was first seen.
type sighting struct {
	id    string
	ended bool
}

func sightingOf(r fence.Request) sighting { return sighting{r.ID, r.Ended} }

// inherit takes the requests of an earlier process, whose agents may have run for another horizon.
func (f *Fencer) inherit() {
	kept, age := f.Board.Kept()
	for _, r := range kept {
		if r.Ended {
			r.Left -= age
		} else {
			r.Left = min(r.Left, 2*r.Left-age)
		}
		r.Age += age
		r.Ended = true
		f.own = append(f.own, requestAt(r, f.Self().ID, time.Now()))
	}
}

// listOwn returns this host's requests as of now. The caller holds f.mu.
func (f *Fencer) listOwn() (all []fence.Request) {
	for _, r := range f.own {
		r.Age = time.Since(r.began)
		r.Left = time.Until(r.until)
		all = append(all, r.Request)
	}
	return all
}

// store has a change of the own requests written. The caller holds f.mu.
func (f *Fencer) store() (onDisk <-chan struct{}) {
	f.due.Send()
	return f.Board.Keep(f.listOwn())
}

// announce opens a request, and returns the other members' that came before it. A hung disk or log stops no fence.
func (f *Fencer) announce(ctx context.Context, device Device, host dirty.Identity) (id string, others []request) {
	self := f.Self()
	r := fence.Request{
		ID: rand.Text()[:12], By: self.Name, Host: host.ID, Name: host.Name, Address: host.Address,
		CutsPower: device.CutsPower, Left: device.Horizon,
	}
	f.mu.Lock()
	f.own = append(f.own, requestAt(r, self.ID, time.Now()))
	onDisk := f.store()
	f.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, briefTimeout)
	defer cancel()
	// A pair whose hosts are apart cannot commit anything, and the attempt would only use up the turn.
	if !f.isApart(f.Pair(), host.ID) {
		all, _ := f.post(ctx)
		others = slices.DeleteFunc(f.ofOthers(all), request.isOver)
	}
	// The device is called only after the request is on the disk, so that the next process knows of the request if this
	// one ends during the call. The two writes share one timeout.
	select {
	case <-onDisk:
	case <-ctx.Done():
	}
	return r.ID, others
}

// post writes the own requests to the log. Only one write runs at a time, and reads the requests only in its turn, so
// that an older list does not replace a newer one.
func (f *Fencer) post(ctx context.Context) (fence.Requests, error) {
	select {
	case f.posting <- struct{}{}:
		defer func() { <-f.posting }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	f.mu.Lock()
	own := f.listOwn()
	f.mu.Unlock()
	return f.Board.Post(ctx, f.Self().ID, own)
}

// keepOpen records that a request's agent has ended without an outcome. It replaces the earlier ones for that host.
func (f *Fencer) keepOpen(id string, horizon time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	ended := f.own[slices.IndexFunc(f.own, func(r request) bool { return r.ID == id })]
	ended.Ended = true
	ended.until = time.Now().Add(horizon)
	f.own = slices.DeleteFunc(f.own, func(r request) bool {
		isCovered := r.Ended && r.Host == ended.Host && !r.until.After(ended.until)
		return r.ID == id || isCovered
	})
	f.own = append(f.own, ended)
	f.store()
	f.Log.Warn("a fence has ended without a result, and may still take effect", zap.String("member", ended.Name), zap.Duration("within", horizon))
}

// withdraw closes a request that has its outcome, or was never passed to the device.
func (f *Fencer) withdraw(id string) {
	f.forget(func(r request) bool { return r.ID == id })
}

// forget closes the own requests that isClosed selects.
func (f *Fencer) forget(isClosed func(request) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if slices.ContainsFunc(f.own, isClosed) {
		f.own = slices.DeleteFunc(f.own, isClosed)
		f.store()
	}
}

// ofOthers returns the other members' requests. Their time counts from when this host first saw them.
func (f *Fencer) ofOthers(all fence.Requests) (others []request) {
	self := f.Self().ID
	f.mu.Lock()
	defer f.mu.Unlock()
	firstSeen := make(map[sighting]time.Time)
	for _, by := range slices.Sorted(maps.Keys(all)) {
		if by == self {
			continue
		}
		for _, r := range all[by] {
			seen, known := f.firstSeen[sightingOf(r)]
			if !known {
				seen = time.Now()
			}
			firstSeen[sightingOf(r)] = seen
			others = append(others, requestAt(r, by, seen))
		}
	}
	f.firstSeen = firstSeen
	return others
}

// open returns the open requests of all members. It does not block.
func (f *Fencer) open() []request {
	others := f.ofOthers(f.Board.Posted())
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.DeleteFunc(append(others, f.own...), request.isOver)
}
