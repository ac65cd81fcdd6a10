package cloud

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// View is the group as this host sees it.
type View struct {
	Term      uint64 // of the election
	Member    bool   // this host is in a cluster
	Serving   bool   // it has the lease for Term, and has fenced and bound the VIPs
	Reachable int    // how many voters the leader reaches
}

// Config holds the dependencies of a [Reconciler]. No function may block.
type Config struct {
	Open    Opener
	View    func() View
	Changed func() <-chan struct{} // closed when the lease or the leader may have changed
	Bound   func() <-chan struct{} // closed when Serving may have changed
	// Updated is called after each result of a call, which may have changed [Reconciler.State].
	Updated func()
	// OthersReach reports whether a standby has verified its access to the provider in that term.
	OthersReach func(term uint64) bool
	Redact      func(string) string
	Log         *zap.Logger
}

// Reconciler is one group's reconciler on one host. Its methods are safe for concurrent use, and only Run blocks.
type Reconciler struct {
	cfg  Config
	wake wait.Signal

	mu       sync.Mutex
	target   *Target // nil without the key cloud
	identity string
	changes  int // of identity, which may return to an earlier value before Run looks
	driver   Driver
	tenure   tenure
	access   Access
	counts   Counts
	logged   string // the last error in the log
}

// Access is the result of this host's last verification.
type Access struct {
	Known bool
	Term  uint64 // in which it began
	Err   error
}

// Counts are the totals since the daemon started.
type Counts struct {
	Claims, Failures, Thefts int
}

// New returns a reconciler without a target.
func New(cfg Config) *Reconciler { return &Reconciler{cfg: cfg, wake: wait.NewSignal()} }

// Set replaces the target, which may be nil. The previous one is not released.
func (r *Reconciler) Set(t *Target) {
	r.mu.Lock()
	defer r.mu.Unlock()
	identity := ""
	r.target = t
	if t != nil {
		identity = t.identity()
		r.driver = r.cfg.Open(*t)
	}
	if identity != r.identity {
		r.identity = identity
		r.changes++
		r.tenure = tenure{}
		r.access = Access{}
	}
	r.wake.Send()
}

// role is what the reconciler works on. When it changes, all calls are cancelled.
type role struct {
	target   int // see Reconciler.changes; 0: there is nothing to do
	term     uint64
	holder   bool
	interval time.Duration
}

func (r *Reconciler) role(v View) role {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.target == nil || !v.Member {
		return role{}
	}
	return role{r.changes, v.Term, v.Serving, r.target.Interval}
}

// Run reconciles while this host holds, and verifies while it does not, until ctx is done.
func (r *Reconciler) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		if _, configured := r.current(); !configured {
			select {
			case <-r.wake:
			case <-ctx.Done():
			}
			continue
		}
		ro := r.role(r.cfg.View())
		working, cancel := context.WithCancel(ctx)
		returned := wait.NewSignal()
		var work sync.WaitGroup
		if ro.holder {
			work.Go(func() { r.hold(working, ro, returned) })
		} else if ro.target != 0 {
			work.Go(func() { r.verify(working, ro) })
		}
		r.watch(ctx, ro, returned)
		cancel()
		work.Wait()
	}
	return nil
}

func (r *Reconciler) current() (Driver, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.driver, r.target != nil
}

// watch returns when the role has changed. Meanwhile it signals each member that returns, whose calls may be late.
func (r *Reconciler) watch(ctx context.Context, ro role, returned wait.Signal) {
	before := r.cfg.View()
	for {
		changed := r.cfg.Changed()
		bound := r.cfg.Bound()
		v := r.cfg.View()
		if r.role(v) != ro {
			return
		}
		if v.Reachable > before.Reachable {
			returned.Send()
		}
		before = v
		select {
		case <-changed:
		case <-bound:
		case <-r.wake:
		case <-time.After(wait.Coalesced(time.Second)): // nothing signals that a member returns
		case <-ctx.Done():
			return
		}
	}
}

// hold keeps the provider pointing at this host.
func (r *Reconciler) hold(ctx context.Context, ro role, returned <-chan struct{}) {
	r.update(ctx, ro, func() {
		r.tenure = r.tenure.in(ro.term)
		r.tenure.alert = time.Now()
	})
	for {
		r.reconcile(ctx, ro)
		ended := time.Now()
		waiting := true
		for waiting {
			var wait time.Duration
			if !r.update(ctx, ro, func() { wait = r.tenure.pause(ended, ro.interval) }) {
				return
			}
			select {
			case <-time.After(time.Until(ended.Add(wait))):
				waiting = false
			case <-returned:
				r.update(ctx, ro, func() { r.tenure.alert = time.Now() })
			case <-ctx.Done():
				return
			}
		}
	}
}

// reconcile reads, and claims if that is needed and due.
func (r *Reconciler) reconcile(ctx context.Context, ro role) {
	writes, due := r.read(ctx, ro)
	if !due {
		return
	}
	var failure error
	for _, write := range writes { // one that is refused must not keep the others from serving
		if ctx.Err() != nil || r.role(r.cfg.View()) != ro { // the last look at the lease
			return
		}
		if err := write(ctx); err != nil && !errors.Is(failure, ErrRefused) {
			failure = err
			if !errors.Is(err, ErrRefused) {
				break
			}
		}
	}
	readable := false
	r.update(ctx, ro, func() {
		r.counts.Claims++
		r.tenure.claimed(failure)
		r.note(failure)
		readable = r.tenure.readErr == nil
	})
	if failure == nil && readable {
		r.read(ctx, ro)
	}
}

func (r *Reconciler) read(ctx context.Context, ro role) (writes []Write, due bool) {
	driver, _ := r.current()
	writes, err := driver.Read(ctx)
	r.update(ctx, ro, func() {
		t := &r.tenure
		switch was := *t; {
		case err != nil:
			t.unanswered(err)
			r.note(err)
			if blind, can := driver.(BlindDriver); can && t.mayClaimBlindly(err) {
				writes = blind.Claims()
				due = len(writes) > 0
			}
		case len(writes) == 0:
			t.found()
			if !was.confirmed {
				r.cfg.Log.Info("the cloud provider confirms that the address points at this host")
			}
			r.note(nil)
		default:
			t.servesSome = r.target.AWS != nil && r.target.AWS.SecondaryIPs() && len(writes) < len(r.target.Addresses)
			due = t.missed()
			if was.confirmed && !t.stolen {
				r.cfg.Log.Info("the cloud provider's answer may be stale, or a late call has moved the address; this host claims it again")
			}
			if t.stolen && !was.stolen {
				r.counts.Thefts++
				events.CloudAddressStolen.Warn(r.cfg.Log, zap.Uint64("term", ro.term))
			}
		}
	})
	return writes, due
}

// verify tests this standby's access at each interval. It first leaves the provider to the new holder.
func (r *Reconciler) verify(ctx context.Context, ro role) {
	wait := min(fastInterval, ro.interval)
	failures := 0
	for {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		driver, _ := r.current()
		err := driver.Verify(ctx)
		r.update(ctx, ro, func() {
			r.access = Access{true, ro.term, err}
			r.note(err)
		})
		failures++
		if err == nil {
			failures = 0
		}
		wait = retryPause(err, failures, ro.interval, ro.interval)
	}
}

// update calls f with r.mu held, unless the role has ended: a cancelled call says nothing about the provider.
func (r *Reconciler) update(ctx context.Context, ro role, f func()) bool {
	defer r.cfg.Updated() // after r.mu is released
	r.mu.Lock()
	defer r.mu.Unlock()
	current := ctx.Err() == nil && r.changes == ro.target
	if current {
		f()
	}
	return current
}

// note counts a failure, and logs it unless it repeats the last. The caller holds r.mu.
func (r *Reconciler) note(err error) {
	before := r.logged
	r.logged = hint.Text(err)
	if err == nil {
		return
	}
	r.counts.Failures++
	if r.logged == before {
		return
	}
	fields := []zap.Field{zap.String("error", r.cfg.Redact(err.Error()))}
	if s, ok := errors.AsType[scriptError](err); ok {
		fields = append(fields, zap.String("output", r.cfg.Redact(s.output)))
	}
	r.cfg.Log.Warn("a call to the cloud provider failed", fields...)
}

// State returns the state of this host's claim in a term in which it holds, and the last error. The state is empty
// without a target.
func (r *Reconciler) State(term uint64) (State, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.target == nil {
		return "", nil
	}
	return new(r.tenure.in(term)).state()
}

// Confirmation says that the provider pointed at this host in a term. It is part of the record of `vipd restart`.
type Confirmation struct {
	Term   uint64 `json:"term"`
	Target string `json:"target"` // what was confirmed
}

// Confirmation returns what a new process needs for [Reconciler.Resume]; the zero value if nothing is confirmed.
func (r *Reconciler) Confirmation() Confirmation {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.tenure.confirmed {
		return Confirmation{}
	}
	return Confirmation{r.tenure.term, r.identity}
}

// Resume takes over the confirmation of the previous process. Call it after Set and before Run.
func (r *Reconciler) Resume(c Confirmation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.Target == r.identity {
		r.tenure = tenure{term: c.Term, confirmed: true}
	}
}

// Check returns why this holder should hand over, or nil.
func (r *Reconciler) Check() error {
	term := r.cfg.View().Term
	others := r.cfg.OthersReach(term)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.target == nil || r.tenure.term != term {
		return nil
	}
	return r.tenure.verdict(r.target.Settings, others)
}

// Access returns the result of the last verification on this standby.
func (r *Reconciler) Access() Access {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.access
}

// Counts returns the totals.
func (r *Reconciler) Counts() Counts {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts
}
