package agent

import (
	"errors"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
)

// world is a model of the agent's surroundings: the addresses that are really bound, the hooks that
// really run, and the requests that wait for an answer.
type world struct {
	t        *rapid.T
	s        State
	now      time.Time
	bound    bool
	broken   bool // addresses can't be removed now
	running  Role
	last     Role     // of the hook that ended last
	pending  []Action // actions that run beside the agent
	asked    map[int]bool
	requests int
	exited   bool
	checking bool // the holder checks run

	lost     time.Time // when the last lease ended
	claimed  uint64    // the last term for which the holders to fence are known
	released uint64    // the term of a release that no claim has followed
	unfenced []string  // the holders that are still to fence

	dirty    []string // the hosts that the last claim has found silent, and that are not fenced yet
	told     SetRun   // what the cluster knows about this host
	started  bool     // a MASTER hook has begun, and no other hook has succeeded since
	unbroken bool     // the host has been marked, with one policy, since the running claim began
	proved   bool     // such a claim has ended, and there is proof for all hosts that it has found but the unfenced ones
	void     bool     // the running claim is for another term or policy, or for a host that has stood down since
}

func (w *world) take(e Event) {
	for n, queue := 0, []Event{e}; len(queue) > 0; n, queue = n+1, queue[1:] {
		if n > mostSteps {
			w.t.Fatalf("the agent does not come to rest after %+v", e)
		}
		w.noteLease(queue[0])
		var actions []Action
		w.s, actions = Step(w.s, queue[0], w.now)
		for _, a := range actions {
			if answer := w.perform(a); answer != nil {
				queue = append(queue, answer)
			}
		}
		w.void = w.void || !w.s.Clearance.Current
		if w.s.Policy.Service && w.started && w.told.Service != dirty.MayRun {
			w.t.Fatalf("the service may run, and the cluster is told %+v", w.told)
		}
	}
	if w.bound && w.s.Addresses.UnbindErr == "" && !w.mayBind() && !w.mayWait() {
		w.t.Fatalf("an address is bound without a lease behind an armed gate, or before the fence hook is done: %+v", w.s)
	}
	if w.s.Answering() && (!w.bound || !w.mayBind()) {
		w.t.Fatalf("the probe says yes without an address: %+v", w.s)
	}
	if w.s.Answering() && w.running != "" && w.running != Master {
		w.t.Fatalf("the probe says yes while the %s hook stops the service: %+v", w.running, w.s)
	}
	if w.checking && (!w.bound || !w.mayBind() || w.running != "" || w.last != Master || w.exited) {
		w.t.Fatalf("the holder checks run without a service that clients can reach: %+v", w.s)
	}
	if w.s.Service.Failure != "" && (w.s.Told.Fitness == lease.Ready || w.s.Holding(w.now).Service != cluster.ServiceDown) {
		w.t.Fatalf("a holder check fails, and the cluster is not told: %+v", w.s)
	}
	if h := w.s.Hook; w.s.Lease.Held && h.Role == Master && h.settled() && h.Err != "" && w.s.Backoff.Failure == "" {
		w.t.Fatalf("the start has failed, and nothing will repeat it or hand over: %+v", w.s)
	}
	if w.s.Move.Stage == Moving && w.bound && w.s.Addresses.UnbindErr == "" {
		w.t.Fatal("it hands over with an address bound")
	}
}

// noteLease notes the end of a lease. If the next term is a term of this host as well, nobody else
// can have held, and whoever was fenced is fenced still.
func (w *world) noteLease(e Event) {
	l, ok := e.(LeaseChanged)
	if !ok {
		return
	}
	if w.s.Lease.Held && !l.Held {
		w.lost = w.now
	}
	if w.s.Policy.Grace > 0 && w.bound && !l.Superseded && l.Term == w.s.Lease.Term+1 && w.claimed == w.s.Lease.Term && len(w.unfenced) == 0 {
		w.claimed = l.Term
	}
	if l.Term != w.s.Lease.Term {
		w.unbroken, w.proved, w.dirty = false, false, nil
	}
}

// mayWait reports whether an address may stay on this host without a lease.
func (w *world) mayWait() bool {
	s := w.s
	inTime := w.now.Sub(w.lost) < s.Policy.Grace
	return inTime && !s.Lease.Held && !s.Lease.Superseded && s.Gate.Armed && s.Health.Healthy && !s.Orders.Paused && !s.Orders.Stopping
}

// mayBind reports whether an address may be on this host.
func (w *world) mayBind() bool {
	fenced := !w.s.Policy.Fence || w.claimed == w.s.Lease.Term && len(w.unfenced) == 0
	return w.s.Lease.Held && w.s.Gate.Armed && !w.s.Policy.Witness && fenced
}

func (w *world) perform(a Action) Event {
	switch a := a.(type) {
	case Bind:
		if !w.mayBind() && !(w.bound && w.mayWait()) {
			w.t.Fatal("bound without lease or gate, or before the fence hook was done")
		}
		if w.released == w.s.Lease.Term {
			w.t.Fatal("bound in a term whose release is on record")
		}
		w.bound = true
		if rapid.IntRange(0, 9).Draw(w.t, "bind fails") == 0 {
			return Bound{Err: "no such link"}
		}
		return Bound{}
	case Unbind:
		return w.unbind()
	case SetCondition:
		if a.Fitness == lease.Ready && (!w.s.Gate.Armed || !w.s.Health.Healthy || !w.s.Health.Known || w.s.Orders.Paused || w.s.Policy.Witness) {
			w.t.Fatal("stands although it is not fit")
		}
		if o := w.s.Orders; a.Fitness == lease.LastResort &&
			(w.s.Policy.Release && (!o.Paused || !w.s.Health.Healthy) || o.Paused && !o.Unrelieved || !w.s.Lease.Leading) {
			w.t.Fatal("stands as the last resort although it is not")
		}
	case Reply:
		if !w.asked[a.Request] {
			w.t.Fatalf("request %d was answered twice, or never asked", a.Request)
		}
		delete(w.asked, a.Request)
	case StartChecks, StopChecks:
		_, starts := a.(StartChecks)
		if starts == w.checking {
			w.t.Fatalf("%T comes twice", a)
		}
		w.checking = starts
	case SetRun:
		w.told, w.unbroken, w.proved = a, w.unbroken && a.Marked, w.proved && a.Marked
		if a.Permit {
			w.checkProof()
		}
	case Arm:
		return GateChecked{}
	case Exit:
		if w.exposed() || w.running != "" && !w.s.Orders.Urgent {
			w.t.Fatal("exits with an address bound or a hook running")
		}
		w.exited = true
	case Announce, AnnounceAdded, ResetConnections, DropConnections, Bequeath, RecordFenced:
	default:
		w.begin(a)
	}
	return nil
}

// checkProof checks the rule for a start.
func (w *world) checkProof() {
	if w.s.Policy.Service && (!w.proved || w.s.Policy.Fence && len(w.dirty) > 0) {
		w.t.Fatalf("may start without a mark, or without proof for all hosts; not fenced are %q", w.dirty)
	}
}

// exposed reports whether an address is bound that could be removed, or that no gate covers.
func (w *world) exposed() bool { return w.bound && (w.s.Addresses.UnbindErr == "" || !w.s.Gate.Armed) }

// stopsLast reports whether the addresses go before the service is stopped.
func (w *world) stopsLast() bool { return w.s.Policy.StopLast && w.s.Move.To != nil }

func (w *world) unbind() Event {
	serves := w.running != "" || w.last == Master
	if w.s.mayBind() && !w.stopsLast() && w.s.Move.Stage != Staying && w.s.Addresses.boundUnderLease() && serves && !w.s.Orders.Urgent {
		w.t.Fatal("a planned move took the addresses off before the service was stopped")
	}
	if w.broken {
		return Unbound{Err: "busy"}
	}
	w.bound = false
	return Unbound{}
}

// alone checks that no script of another kind runs.
func (w *world) alone(a Action) {
	for _, other := range w.pending {
		switch other.(type) {
		case RunHook, RunPrepare, RunFence:
			w.t.Fatalf("%T runs into %T", a, other)
		}
	}
}

// begin notes an action that runs beside the agent, and checks that the action is allowed.
func (w *world) begin(a Action) {
	switch a := a.(type) {
	case RunHook, RunPrepare, RunFence:
		if w.s.inGrace() {
			w.t.Fatalf("%T while it waits to regain the lease", a)
		}
	}
	switch a := a.(type) {
	case RunHook:
		w.alone(a)
		if w.running != "" {
			w.t.Fatalf("hook %s runs into hook %s", a.Role, w.running)
		}
		if a.Role == Master && (!w.bound || !w.mayBind()) {
			w.t.Fatal("MASTER without addresses or lease")
		}
		if w.checking {
			w.t.Fatalf("hook %s runs into the holder checks", a.Role)
		}
		if w.running = a.Role; a.Role == Master {
			w.started = true
			w.checkProof()
		}
	case Claim:
		w.unbroken, w.void = w.told.Marked, false
	case FindSuccessor:
		if w.s.Lease.Frozen && w.s.Lease.Held && !w.s.Orders.Stopping && w.s.Gate.Armed && w.s.Health.Known &&
			!w.s.Policy.Witness && !w.s.Policy.Release && w.s.Search.Request == nil {
			w.t.Fatal("looks for a successor in a frozen cluster")
		}
	case HandOver:
		if a.Released != 0 && (w.exposed() || w.running != "" || w.last == Master || w.s.Hook.Err != "") {
			w.t.Fatal("says that it has let go, and has not")
		}
		if w.exposed() || w.running != "" && !w.s.Orders.Urgent && !w.stopsLast() {
			w.t.Fatal("handed over with an address bound or a hook running")
		}
	case RecordRelease:
		if w.exposed() || w.running != "" || w.last == Master || w.s.Hook.Err != "" {
			w.t.Fatal("records a release, and has not let go")
		}
		w.released = a.Term
	case Preempt:
		if !w.s.Policy.Preempt || w.s.Lease.Leading || w.s.Orders.Paused || w.s.Orders.Stopping || w.s.Lease.Frozen {
			w.t.Fatal("preempts although it should not")
		}
	case RunPrepare:
		w.alone(a)
	case RunFence:
		w.alone(a)
		if !w.s.Lease.Held || !slices.Contains(w.dirty, a.Previous.Name) {
			w.t.Fatalf("the fence hook runs against %q, to be fenced are %q", a.Previous.Name, w.dirty)
		}
	}
	for _, p := range w.pending {
		if sameKind(a, p) {
			w.t.Fatalf("%T begins while one is under way", a)
		}
	}
	w.pending = append(w.pending, a)
}

// sameKind reports whether two actions are of the same kind, if only one action of this kind may
// run.
func sameKind(a, b Action) bool {
	switch a.(type) {
	case RunPrepare:
		_, same := b.(RunPrepare)
		return same
	case RunFence:
		_, same := b.(RunFence)
		return same
	case Preempt:
		_, same := b.(Preempt)
		return same
	case Claim:
		_, same := b.(Claim)
		return same
	case HandOver:
		_, same := b.(HandOver)
		return same
	case FindSuccessor:
		_, same := b.(FindSuccessor)
		return same
	}
	return false
}

// happen draws an event that is possible now.
func (w *world) happen() Event {
	t := w.t
	switch rapid.IntRange(0, 22).Draw(t, "event") {
	case 0, 1, 2:
		return w.lease(LeaseChanged{Held: true, Leading: true, Term: w.s.Lease.Term + rapid.SampledFrom([]uint64{0, 0, 1, 2}).Draw(t, "terms")})
	case 3:
		return w.lease(LeaseChanged{
			Term: w.s.Lease.Term, Preferred: rapid.SampledFrom([]string{"", "priority"}).Draw(t, "preferred"), Superseded: rapid.Bool().Draw(t, "superseded"),
		})
	case 4:
		return w.lease(LeaseChanged{Leading: true, Term: w.s.Lease.Term})
	case 5, 6:
		weighted := cluster.Check{Weight: rapid.IntRange(-300, 300).Draw(t, "weight")}
		return HealthChanged{Healthy: rapid.Bool().Draw(t, "healthy"), Reason: "check", Checks: []cluster.Check{weighted}}
	case 7:
		return GateChecked{Err: rapid.SampledFrom([]string{"", "", "gone"}).Draw(t, "gate")}
	case 8, 9, 10, 11, 12:
		return w.answer(rapid.IntRange(0, 9).Draw(t, "which"))
	case 13:
		return Drifted{Missing: rapid.Bool().Draw(t, "missing")}
	case 14, 15:
		w.requests++
		w.asked[w.requests] = true
		return TransferAsked{Request{ID: w.requests, Hasty: rapid.Bool().Draw(t, "hasty")}}
	case 16:
		w.requests++
		w.asked[w.requests] = true
		return PrepareAsked{w.requests}
	case 17:
		w.broken = rapid.IntRange(0, 3).Draw(t, "broken") == 0
	case 18:
		return PauseChanged{rapid.IntRange(0, 2).Draw(t, "paused") == 0}
	case 20:
		return w.reload(drawPolicy(t))
	case 21:
		v := rapid.SampledFrom([]health.ServiceVerdict{{Up: true}, {Failure: "dead"}, {Failure: "drill", Drill: true}}).Draw(t, "service")
		v.ID = w.s.Service.ID
		return HealthChanged{Healthy: true, Service: v}
	case 19:
		w.now = w.now.Add(time.Duration(rapid.IntRange(1, 200).Draw(t, "minutes")) * time.Second)
	}
	w.now = w.now.Add(time.Duration(rapid.IntRange(1, 40).Draw(t, "seconds")) * time.Second)
	return Tick{}
}

// reload is a change of the configuration. A lease for which nobody was fenced stays one. grace counts
// from the next loss on, and a witness stays a witness.
func (w *world) reload(p Policy) Event {
	p.Witness, p.Grace = w.s.Policy.Witness, w.s.Policy.Grace
	if w.s.Move.Stage >= Unbinding {
		p.StopLast = w.s.Policy.StopLast // a hand-over keeps the order that it has begun
	}
	if p.Service = w.s.Policy.Service; p.Fence && !w.s.Policy.Fence {
		w.claimed, w.unfenced = w.s.Lease.Term, nil
	}
	if p.Fence != w.s.Policy.Fence || p.Items != w.s.Policy.Items {
		w.unbroken, w.proved = false, false
	}
	p.Displaced = p.VIPLater && rapid.Bool().Draw(w.t, "displaced")
	return PolicyChanged{p, rapid.Bool().Draw(w.t, "added"), rapid.Bool().Draw(w.t, "untold")}
}

func (w *world) lease(e LeaseChanged) Event {
	e.Frozen = rapid.IntRange(0, 4).Draw(w.t, "frozen") == 0
	return e
}

// answer ends an action that runs beside the agent.
func (w *world) answer(which int) Event {
	if len(w.pending) == 0 {
		return Tick{}
	}
	i := which % len(w.pending)
	a := w.pending[i]
	w.pending = append(w.pending[:i:i], w.pending[i+1:]...)
	var err error
	if rapid.IntRange(0, 3).Draw(w.t, "fails") == 0 {
		err = errors.New("exit status 1")
	}
	switch a := a.(type) {
	case RunHook:
		w.last, w.running, w.started = w.running, "", w.started && (a.Role == Master || err != nil)
		return HookDone{Role: a.Role, Err: hint.Text(err)}
	case RunPrepare:
		return PrepareDone{Request: a.Request, Err: err}
	case RunFence:
		void := rapid.IntRange(0, 9).Draw(w.t, "void") == 0
		if !void && a.Term == w.s.Lease.Term && (err == nil || w.s.Policy.FenceProceeds) {
			fenced := func(name string) bool { return name == a.Previous.Name }
			w.unfenced, w.dirty = slices.DeleteFunc(w.unfenced, fenced), slices.DeleteFunc(w.dirty, fenced)
		}
		return Fenced{Term: a.Term, Err: hint.Text(err), Void: void}
	case FindSuccessor:
		if err != nil {
			return Found{Request: a.Request, Err: err}
		}
		return Found{Request: a.Request, To: &cluster.Member{Name: "other", Healthy: a.Least == lease.Ready}}
	case Prepare:
		return Prepared{ID: a.ID, Err: err}
	case AwaitProbes:
		return Waited{a.ID}
	case Wait:
		return Waited{a.ID}
	case HandOver:
		return HandedOver{err}
	case Preempt:
		return Preempted{err}
	case RecordRelease:
		return ReleaseRecorded{Term: a.Term, Err: hint.Text(err)}
	case Claim:
		return w.claim(a, err)
	}
	w.t.Fatalf("nothing answers %T", a)
	return nil
}

// claim says which holders this host must fence.
func (w *world) claim(a Claim, err error) Event {
	c := Claimed{Term: a.Term, Err: hint.Text(err)}
	if err != nil {
		return c
	}
	names := []string{"vm1", "vm2"}[rapid.IntRange(0, 2).Draw(w.t, "fenced already"):]
	for _, name := range names {
		c.Dirty = append(c.Dirty, dirty.Suspect{ID: name, Name: name})
	}
	awaits := w.s.Policy.Service && rapid.IntRange(0, 3).Draw(w.t, "awaits") == 0
	if awaits {
		finding := rapid.SampledFrom([]dirty.Finding{dirty.Serving, dirty.Stopping}).Draw(w.t, "finding")
		c.Dirty = append(c.Dirty, dirty.Suspect{ID: "vm3", Name: "vm3", Finding: finding, Limit: 1000 * time.Hour})
	}
	if w.void || a.Term != w.s.Lease.Term {
		return c
	}
	cleared := w.claimed == a.Term && len(w.unfenced) == 0 && w.released != a.Term
	if w.dirty, w.proved = slices.Clone(names), w.unbroken && !awaits; w.s.Policy.Fence && !cleared {
		if w.claimed, w.unfenced, w.released = 0, names, 0; w.proved || !w.s.Policy.Service {
			w.claimed = a.Term
		}
	}
	return c
}

func drawPolicy(t *rapid.T) Policy {
	some := func(name string) bool { return rapid.IntRange(0, 2).Draw(t, name) == 0 }
	p := Policy{Preempt: some("preempt"), Prepare: some("prepare"), Release: some("release"), Fence: some("fence"), FenceProceeds: some("proceed")}
	p.Witness, p.WaitForHook = rapid.IntRange(0, 9).Draw(t, "witness") == 0, some("wait for hook")
	p.AwaitProbes, p.StopLast = some("await probes"), !p.Fence && some("stop last")
	p.Service, p.Items = !some("no service"), rapid.SampledFrom([]string{"", "", "disk"}).Draw(t, "items")
	p.HolderChecks = !some("no holder checks")
	p.Priority = rapid.IntRange(0, 254).Draw(t, "priority")
	if some("drains") {
		p.DrainTime = 10 * time.Second
	}
	if some("grace") {
		p.Grace = time.Minute
	}
	return p
}

func TestWhateverHappensTheOrderIsKept(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &world{t: t, now: time.Unix(0, 0), asked: make(map[int]bool)}
		w.s.Policy, w.s.Lease.Term = drawPolicy(t), 1
		for range rapid.IntRange(1, 120).Draw(t, "events") {
			w.take(w.happen())
		}
		w.broken = false
		w.take(StopAsked{Hasty: rapid.Bool().Draw(t, "hasty")})
		if rapid.Bool().Draw(t, "stopped again") {
			w.take(StopAsked{Hasty: true})
		}
		for range 100 {
			if w.exited {
				break
			}
			w.now = w.now.Add(time.Second)
			w.take(w.answer(0))
			if !w.exited {
				w.take(Tick{})
			}
			if w.s.Move.Stage == Staying && !w.s.Lease.Held && !w.exited {
				w.take(LeaseChanged{Term: w.s.Lease.Term}) // in the end another host leads
			}
		}
		if !w.exited {
			t.Fatalf("does not stop: %+v", w.s)
		}
		if len(w.asked) != 0 {
			t.Fatalf("somebody waits for ever: %v", w.asked)
		}
	})
}
