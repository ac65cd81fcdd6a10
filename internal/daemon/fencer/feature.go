package fencer

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/hostreport"
)

// This file has the fencer's background work. It runs the inquiries of the devices, closes the requests whose horizon
// has passed, and keeps the cluster's log in line with the open ones. The log is written by a goroutine of its own,
// since a write blocks while there is no quorum.

// Feature returns the loop that asks the devices and follows the open requests.
func (f *Fencer) Feature() feature.Feature {
	verify := func(p *hostreport.Part) { p.FenceTurn = f.Turn() }
	return feature.Feature{Name: "fences", Run: f.run, Diagnose: feature.Local(f.diagnose), Verify: verify}
}

// reviewInterval is the pace of that loop while a request is open. Otherwise it only wakes for changes.
const reviewInterval = 250 * time.Millisecond

// run makes one round after each change, and at [reviewInterval] while any request is open, until ctx is done.
func (f *Fencer) run(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	outdated := make(chan struct{})
	tasks.Go(func() { f.keepPosted(ctx, outdated) })
	wasTargeted := false
	for ctx.Err() == nil {
		// The channel is taken first, so that a change during the round is not missed.
		changed := f.Board.Changed()
		f.reviewOwn()
		for _, host := range f.takeInquiries() {
			tasks.Go(func() { f.answerInquiry(ctx, host) })
		}
		isTargeted := f.isTargeted()
		// A threat ends by the passing of time alone, so its watchers are woken in each round, and once more after it.
		if isTargeted || wasTargeted {
			f.changes.Send()
		}
		wasTargeted = isTargeted
		var later <-chan time.Time
		if len(f.open()) > 0 || len(f.Board.Posted()) > 0 {
			later = time.After(reviewInterval)
			select {
			case outdated <- struct{}{}:
			default:
			}
		}
		select {
		case <-changed:
		case <-f.due:
		case <-later:
		case <-ctx.Done():
		}
	}
	return nil
}

// reviewOwn closes this host's requests that are over, and asks for the outcome of the others.
func (f *Fencer) reviewOwn() {
	f.forget(func(r request) bool { return r.Ended && r.isOver() })
	for _, r := range f.open() {
		if r.by == f.Self().ID && r.Ended {
			f.Inquire(r.target())
		}
	}
}

// keepPosted corrects the log whenever it is asked to. A write can block for long.
func (f *Fencer) keepPosted(ctx context.Context, outdated <-chan struct{}) {
	for {
		select {
		case <-outdated:
		case <-ctx.Done():
			return
		}
		wrote, _ := f.correctLog(ctx) // after a failure, the next review asks again
		pause := time.Duration(0)
		if wrote {
			pause = pollInterval // until this host has applied it
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// correctLog posts the own requests, or removes those that another member has left behind.
func (f *Fencer) correctLog(ctx context.Context) (wrote bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, briefTimeout)
	defer cancel()
	self := f.Self().ID
	posted := f.Board.Posted()
	if f.differs(posted[self]) {
		_, err = f.post(ctx)
		return true, err
	}
	open := f.open()
	for by := range posted {
		if by != self && !slices.ContainsFunc(open, func(r request) bool { return r.by == by }) {
			_, err = f.Board.Post(ctx, by, nil)
			return true, err
		}
	}
	return false, nil
}

// differs reports whether the log has a closed request of this host, or lacks an ended one. A running one is posted by
// its call, whose place in the log decides between two members.
func (f *Fencer) differs(posted []fence.Request) bool {
	f.mu.Lock()
	own := f.listOwn()
	f.mu.Unlock()
	lacks := func(list []fence.Request, r fence.Request) bool {
		return !slices.ContainsFunc(list, func(o fence.Request) bool { return sightingOf(o) == sightingOf(r) })
	}
	hasClosed := slices.ContainsFunc(posted, func(r fence.Request) bool { return lacks(own, r) })
	lacksEnded := slices.ContainsFunc(own, func(r fence.Request) bool { return r.Ended && lacks(posted, r) })
	return hasClosed || lacksEnded
}

// diagnose returns a warning for each open request that an operator would not otherwise know of.
func (f *Fencer) diagnose() (all []diag.Diagnostic) {
	for _, r := range f.open() {
		d := diag.FencePending(r.Name, r.By)
		isNews := r.Ended || r.Host == f.Self().ID // a host that fences says so itself
		if isNews && !slices.Contains(all, d) {
			all = append(all, d)
		}
	}
	return all
}
