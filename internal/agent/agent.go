package agent

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/wait"
)

// Election is the election state that the agent reads on every step. No method
// may block for long.
type Election interface {
	Lease() cluster.Lease
	Leading() bool
	Frozen() *cluster.Freeze // nil if switchovers are allowed
	Preferred() string       // why this host should replace the holder; empty if it should not
	WhyLost() string         // why this host lost its last lease; empty if not known
	LostCode() string        // the code of WhyLost
	SetCondition(s fitness.Condition)
	SetTenure(t cluster.Tenure) // reports whether this host is now the holder
}

// Kernel manages the VIPs and the gate. Any method may block while other
// programs change interfaces. Check, Bindable, Bound and Present may be called
// concurrently with other methods.
type Kernel interface {
	// Bind binds the VIPs. An error with the method AddressesBound() says that only their routes have failed.
	Bind(validFor time.Duration) error
	Bindable() error         // why Bind would fail, as far as can be predicted
	ResetConnections() error // resets connections to the VIPs and blocks new ones until the next Bind
	// Connections lists the connections to the VIPs. It also works after Unbind.
	Connections() ([]cluster.Connection, error)
	Unbind() error
	Bound() (bool, error)
	Present() ([]string, error) // the VIPs present on any interface, whichever program added them
	Announce() error
	AnnounceAdded() error // announces the VIPs that the last reload added
	Check() error         // fails if the gate is not active
	Arm() error           // reinstalls the gate
}

// Hooks runs the operator's scripts, one at a time. Each method blocks until
// its script exits.
type Hooks interface {
	Run(ctx context.Context, role, previous Role, term uint64, reason string) error
	Prepare(ctx context.Context, reason string) error                                     // warms up the service
	Fence(ctx context.Context, previous cluster.Member, term uint64, reason string) error // fences the previous holder
}

// Config holds the settings and dependencies of an [Agent]. Policy, Paused and Resume
// are optional. AwaitProbes is required only with Policy.AwaitProbes, and
// CheckService only with Policy.HolderChecks. All other fields are required.
type Config struct {
	Policy Policy // initial policy; see [Agent.Adopt]
	Paused bool   // an operator paused this host before the daemon started
	// ServiceFailed is [Risks.ServiceFailed] from before the daemon started.
	ServiceFailed bool
	Resume        *State // after a restart, see [State.Resumed]; otherwise nil
	Election      Election
	Mover         Mover
	Holders       Holders
	Kernel        Kernel
	Hooks         Hooks
	Units         Units // optional
	Place         Place // required with Policy.VIPLater
	Record        Record
	Validity      time.Duration // kernel lifetime of a bound VIP; passed to Kernel.Bind every second
	// ValidFor, if set, replaces Validity with a value that may change.
	ValidFor func() time.Duration
	Lease    <-chan struct{} // signalled when the lease may have changed
	Drift    <-chan struct{} // signalled when interfaces, addresses or filters have changed
	// BeforeBind, if set, precedes each Bind of the kernel, and its error counts as Bind's. It may block, since the
	// agent checks the lease again afterwards. An error with a method Pending() only postpones the Bind.
	BeforeBind func() error
	// AwaitProbes agrees with the successor on a time at which the load
	// balancer's probes will detect the switchover immediately, and blocks until
	// then. Neither host changes state meanwhile.
	AwaitProbes func(ctx context.Context, to cluster.Member)
	// CheckService runs the holder checks until ctx is done, and returns when
	// their last run has finished.
	CheckService func(ctx context.Context, x StartChecks)
	// LastHolder, if set, returns the member that has had the lease last, unless that is this host.
	LastHolder func() (cluster.Member, bool)
	// OtherHosts, if set, returns the other members that can hold.
	OtherHosts func() []cluster.Member
	HookEnded  func(Hook) // optional; called after each hook and its units' jobs, before the next hook starts
	Alive      func()     // feeds the watchdog about once a second; see [Agent.callWithWatchdog] for the exception
	Log        *zap.Logger
}

// Agent performs the actions that [Step] returns. Its methods are safe for
// concurrent use.
type Agent struct {
	cfg          Config
	events       chan Event
	done         chan struct{}
	background   sync.WaitGroup // background goroutines
	requests     atomic.Int64
	replies      map[int]chan Reply // used only by the Run goroutine
	requestQueue chan pendingRequest
	changes      chan configChange
	suspensions  chan suspension
	state        atomic.Pointer[State]
	expiry       atomic.Pointer[time.Time]            // when the kernel will have removed the VIPs by itself
	dropped      atomic.Pointer[[]cluster.Connection] // by [DropConnections], until they are sent
	kept         atomic.Pointer[[]cluster.Connection] // by [Agent.noteKept], until they are sent or resume
	stages       stageTimer

	// Used only by the Run goroutine:
	cancelFence    context.CancelCauseFunc // cancels the fence hook; nil if none was started
	proceed        chan struct{}           // closed by Proceed; of the last hook
	observed       Observed                // the last one that was processed
	cancelPrepare  context.CancelCauseFunc // cancels the prepare hook; nil if none was started
	endOvertime    context.CancelFunc      // ends the overtime of a start; nil if no hook was started
	cancelStart    context.CancelFunc      // cancels the start of the units; nil if no hook was started
	checks         *holderChecks           // most recently started holder checks; nil if none
	driftDone      chan driftResult        // receives the result of the running drift check; nil if none is running
	lastDriftCheck time.Time               // when the last drift check started
	bindGeneration int                     // incremented when Addresses.Bound or Addresses.Complete changes
	tickDeferred   bool                    // a tick is deferred until the running drift check ends
}

// pendingRequest is a request event whose sender waits for a reply.
type pendingRequest struct {
	event   Event
	request int
	reply   chan Reply
}

// New returns an agent. Call [Agent.Run] to start it.
func New(cfg Config) *Agent {
	if cfg.Units == nil {
		cfg.Units = noUnits{}
	}
	a := &Agent{
		cfg: cfg, events: make(chan Event, 16), done: make(chan struct{}), replies: make(map[int]chan Reply),
		requestQueue: make(chan pendingRequest), changes: make(chan configChange),
	}
	a.suspensions = make(chan suspension)
	a.state.Store(new(cfg.initialState()))
	return a
}

// State returns a copy of the state after the last step.
func (a *Agent) State() State { return *a.state.Load() }

// Report delivers an event to the agent. It may block while the agent performs
// an action. After the agent has stopped, the event is dropped.
func (a *Agent) Report(e Event) {
	select {
	case a.events <- e:
	case <-a.done:
	}
}

// Transfer performs the switchover m. It blocks until another member is leader.
func (a *Agent) Transfer(ctx context.Context, m switchover.Move) (switchover.Moved, error) {
	request := int(a.requests.Add(1))
	r := a.submit(ctx, request, TransferAsked{Request{ID: request, Move: m}})
	return r.Moved, r.Err
}

// Prepare runs the prepare hook, if one is configured, ahead of a switchover to
// this host. It blocks until the hook exits.
func (a *Agent) Prepare(ctx context.Context) error {
	request := int(a.requests.Add(1))
	return a.submit(ctx, request, PrepareAsked{request}).Err
}

// submit sends a request to the agent and waits for the reply.
func (a *Agent) submit(ctx context.Context, request int, e Event) Reply {
	q := pendingRequest{e, request, make(chan Reply, 1)}
	select {
	case a.requestQueue <- q:
	case <-a.done:
		return Reply{Err: errStopping}
	case <-ctx.Done():
		return Reply{Err: context.Cause(ctx)}
	}
	select {
	case r := <-q.reply:
		return r
	case <-a.done:
		return Reply{Err: errStopping}
	case <-ctx.Done():
		return Reply{Err: context.Cause(ctx)}
	}
}

// Run is the agent's event loop. It first removes any VIPs left by a previous
// run. It returns after [StopAsked], once the service is stopped, the VIPs are
// removed and the lease is handed over.
//
// ctx bounds hooks and switchovers. Cancelling it forces an exit: Run cancels
// running work and waits up to [shutdownTimeout] for it to end.
func (a *Agent) Run(ctx context.Context) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer a.shutdown(cancel)
	tick := time.NewTimer(wait.Coalesced(time.Second))
	defer tick.Stop()
	a.begin(ctx)
	a.process(ctx, a.observe(false))
	for !a.State().Orders.Done {
		if a.State().Network.overdue(time.Now()) {
			a.startDriftCheck()
		}
		drift := a.cfg.Drift
		if a.driftDone != nil {
			drift = nil // leave the signal for the next drift check
		}
		select {
		case e := <-a.events:
			a.process(ctx, a.lease()) // the lease may have expired while this process was suspended
			a.process(ctx, a.observe(false))
			a.process(ctx, e)
			if _, ok := e.(HandedOver); ok { // a host that has been elected again may have its next lease already
				a.process(ctx, a.lease())
			}
		case q := <-a.requestQueue:
			a.replies[q.request] = q.reply
			a.process(ctx, a.observe(false))
			a.process(ctx, q.event)
		case c := <-a.changes:
			c.reply <- a.reconfigure(ctx, c)
		case s := <-a.suspensions:
			a.staySuspended(ctx, s)
		case <-a.cfg.Lease:
			a.process(ctx, a.lease())
			a.process(ctx, a.observe(false))
		case <-drift:
			a.startDriftCheck()
		case v := <-a.driftDone:
			a.finishDriftCheck(ctx, v)
		case <-tick.C:
			tick.Reset(wait.Coalesced(time.Second))
			a.cfg.Alive()
			a.process(ctx, a.lease())
			a.process(ctx, a.observe(true))
			a.tick(ctx, tryReceive(drift))
		case <-ctx.Done():
			return
		}
	}
	if a.State().Connections.Kept {
		a.bequeathToAll(ctx)
	}
}

// shutdownTimeout is how long Run waits for cancelled work. It is longer than a killed
// hook needs to exit.
const shutdownTimeout = 2 * time.Second

// shutdown cancels the background goroutines and waits for them. In a graceful
// shutdown the switchover has already finished.
func (a *Agent) shutdown(cancel context.CancelCauseFunc) {
	close(a.done) // Report and [Agent.submit] now return immediately
	cancel(errStopping)
	ended := make(chan struct{})
	go func() {
		a.background.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(shutdownTimeout):
		a.cfg.Log.Warn("a cancelled task did not stop; exiting without it", zap.Duration("waited", shutdownTimeout))
	}
}

func (a *Agent) lease() Event {
	l := a.cfg.Election.Lease()
	e := a.cfg.Election
	return LeaseChanged{
		Held: l.Held, Ending: l.Ending, Leading: e.Leading(), Term: l.Term, Chosen: l.Chosen, Frozen: e.Frozen() != nil, Preferred: e.Preferred(),
		Superseded: l.Superseded, Replaced: l.Replaced, RaisedFrom: l.RaisedFrom,
	}
}

// process passes e to [Step], performs the resulting actions, and processes their
// results in turn. It skips nil events, which stand for no result.
func (a *Agent) process(ctx context.Context, e Event) {
	for queue := []Event{a.causeOfLoss(e), e}; len(queue) > 0; queue = queue[1:] {
		if queue[0] == nil {
			continue
		}
		before := a.State()
		after, actions := Step(before, queue[0], time.Now())
		a.state.Store(&after)
		a.stages.record(before.Move.Stage, after.Move.Stage)
		if after.Addresses.Bound != before.Addresses.Bound || after.Addresses.Complete != before.Addresses.Complete {
			a.bindGeneration++
		}
		was := before.tenure()
		is := after.tenure()
		if was != is {
			a.cfg.Election.SetTenure(is)
		}
		// Scripts that must not go on are cancelled before the actions, which may wait for the kernel.
		a.stopScripts(after)
		a.logChanges(before, after, queue[0])
		for _, action := range actions {
			answer := a.perform(ctx, action)
			if _, ok := answer.(Bound); ok {
				queue = append(queue, a.lease()) // the lease may have ended while the agent waited for the kernel
			}
			queue = append(queue, answer)
		}
	}
}

func (c Config) validity() time.Duration {
	if c.ValidFor != nil {
		return c.ValidFor()
	}
	return c.Validity
}
