package agent

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/holders"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// host is a small working model of what surrounds the agent: an election that the test decides, a
// kernel, and a hook that takes a while.
type host struct {
	mu        sync.Mutex
	lease     cluster.Lease
	leading   bool
	condition fitness.Condition
	tenure    cluster.Tenure
	other     *cluster.Member
	claim     holders.Claim
	fenced    []string
	released  uint64
	prefers   string // why this host should hold
	refusal   error  // of the leader or of a successor
	frozen    *cluster.Freeze
	bound     bool
	hindered  error         // what keeps the addresses from being bound
	stray     string        // an address that another program has added
	broken    error         // of the gate
	bindTime  time.Duration // how long Bind waits for the kernel
	lookTime  time.Duration // how long Bound waits for the kernel, with its answer ready
	grantTime time.Duration
	pending   error         // of BeforeBind
	tellTime  time.Duration // how long the successor takes to hear of the connections
	hookTime  time.Duration
	hookDies  time.Duration // how long the hook takes to end after it was killed
	did       []string
	looks     int
	alive     int
	open      int // connections to the address

	changed, drift chan struct{}
	agent          *Agent
	ended          chan struct{}
}

// start runs an agent on a host that an earlier run left with the address bound.
func start(ctx context.Context) *host { return startWith(ctx, Policy{}) }

func startWith(ctx context.Context, p Policy) *host {
	h := &host{bound: true, hookTime: 50 * time.Millisecond, changed: make(chan struct{}, 1), drift: make(chan struct{}, 1), ended: make(chan struct{})}
	h.agent = New(Config{
		Policy: p, Election: h, Mover: h, Holders: h, Record: recordModel{h}, Kernel: kernelModel{h}, Hooks: hookModel{h},
		Validity: 3 * time.Second, Lease: h.changed, Drift: h.drift,
		AwaitProbes: func(_ context.Context, to cluster.Member) { h.note("appoint " + to.Name); time.Sleep(5 * time.Second) },
		Alive:       func() { h.set(func() { h.alive++ }) }, Log: zap.NewNop(),
		BeforeBind: h.awaitGrant, LastHolder: func() (cluster.Member, bool) { return cluster.Member{Name: "vm2"}, true },
		OtherHosts: func() []cluster.Member { return []cluster.Member{{Name: "vm3"}} },
	})
	go func() {
		h.agent.Run(ctx)
		close(h.ended)
	}()
	h.agent.Report(HealthChanged{Healthy: true})
	time.Sleep(200 * time.Millisecond)
	return h
}

func (h *host) awaitGrant() (err error) {
	var wait time.Duration
	h.set(func() { wait = h.grantTime })
	time.Sleep(wait)
	h.set(func() { err = h.pending })
	return err
}

// set changes or reads the model under its lock.
func (h *host) set(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

func (h *host) note(what string) { h.set(func() { h.did = append(h.did, what) }) }

func (h *host) isBound() (bound bool) {
	h.set(func() { bound = h.bound })
	return bound
}

// since returns the actions since the last call.
func (h *host) since() string {
	time.Sleep(200 * time.Millisecond) // of virtual time: whatever runs has ended
	h.mu.Lock()
	defer h.mu.Unlock()
	did := strings.Join(h.did, ", ")
	h.did = nil
	return did
}

func (h *host) elect(term uint64, held bool) {
	h.mu.Lock()
	h.lease, h.leading = cluster.Lease{Held: held, Term: term, Left: time.Second}, held
	h.mu.Unlock()
	h.changed <- struct{}{}
}

func (h *host) Lease() cluster.Lease {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.lease
}

func (h *host) Leading() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.leading
}

func (h *host) Frozen() (f *cluster.Freeze) {
	h.set(func() { f = h.frozen })
	return f
}

func (h *host) Preferred() (why string) {
	h.set(func() { why = h.prefers })
	return why
}

func (h *host) WhyLost() string { return "no answer from vm2" }

func (h *host) LostCode() string { return "" }

func (h *host) SetCondition(s fitness.Condition) { h.set(func() { h.condition = s }) }

func (h *host) SetTenure(t cluster.Tenure) { h.set(func() { h.tenure = t }) }

func (h *host) Prepare(_ context.Context, to cluster.Member) (err error) {
	h.note("prepare " + to.Name)
	h.set(func() { err = h.refusal })
	return err
}

// recordModel takes each unreleased holder for silent.
type recordModel struct{ *host }

func (recordModel) Observe(bool) Observed { return Observed{} }
func (recordModel) Report(SetRun)         {}
func (recordModel) ConfirmUnits()         {}
func (recordModel) Flush(context.Context) {}

func (recordModel) Survey(_ context.Context, unreleased []dirty.Identity) (hosts []dirty.Suspect, _ error) {
	for _, id := range unreleased {
		hosts = append(hosts, dirty.Suspect{Identity: id})
	}
	return hosts, nil
}

func (r recordModel) Fenced(id string) { r.set(func() { r.fenced = append(r.fenced, id) }) }

func (h *host) Released(term uint64) error {
	h.set(func() { h.released = term })
	return nil
}

func (h *host) Claim(context.Context) (c holders.Claim, err error) {
	h.set(func() { c = h.claim })
	return c, nil
}

// Preempt makes the leader hand over, or refuse.
func (h *host) Preempt(_ context.Context, reason string) (err error) {
	h.note("preempt: " + reason)
	h.set(func() { err = h.refusal })
	if err == nil {
		h.elect(h.Lease().Term+1, true)
	}
	return err
}

func (h *host) Successor(_ context.Context, _ string, least lease.Fitness) (cluster.Member, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.other == nil || least == lease.Ready && !h.other.Healthy {
		return cluster.Member{}, errors.New("nobody")
	}
	return *h.other, nil
}

func (h *host) Arrange(_ context.Context, to cluster.Member, m switchover.Move) (cluster.Member, error) {
	h.note(strings.TrimSpace("intend: " + m.Reason + " " + string(m.Cause)))
	return to, nil
}

func (h *host) HandOver(_ context.Context, to cluster.Member, _ uint64) error {
	h.note("hand over to " + to.Name)
	h.elect(h.Lease().Term+1, false)
	return nil
}

func (h *host) Bequeath(ctx context.Context, to cluster.Member, connections []cluster.Connection) error {
	var wait time.Duration
	h.set(func() { wait = h.tellTime })
	select {
	case <-time.After(wait):
	case <-ctx.Done():
		return ctx.Err()
	}
	h.note(fmt.Sprintf("tell %s of %d connections", to.Name, len(connections)))
	return nil
}

type kernelModel struct{ *host }

func (k kernelModel) Connections() (open []cluster.Connection, _ error) {
	k.set(func() { open = make([]cluster.Connection, k.open) })
	for i := range open {
		open[i].Client = netip.AddrPortFrom(netip.IPv6Loopback(), uint16(i))
	}
	return open, nil
}

func (k kernelModel) Bindable() (err error) {
	k.set(func() { err = k.hindered })
	return err
}

func (k kernelModel) Present() (found []string, _ error) {
	k.set(func() {
		if k.stray != "" {
			found = []string{k.stray}
		}
	})
	return found, nil
}

func (k kernelModel) Bind(time.Duration) error {
	var wait time.Duration
	k.set(func() { wait = k.bindTime })
	time.Sleep(wait)
	if err := k.Bindable(); err != nil {
		return err
	}
	k.set(func() {
		if !k.bound {
			k.did = append(k.did, "bind")
		}
		k.bound = true
	})
	return nil
}

func (k kernelModel) Unbind() error {
	k.set(func() {
		if k.bound {
			k.did = append(k.did, "unbind")
		}
		k.bound, k.stray = false, ""
	})
	return nil
}

func (k kernelModel) ResetConnections() error {
	k.note("reset")
	return nil
}

func (k kernelModel) Bound() (bool, error) {
	var wait time.Duration
	k.set(func() { wait, k.looks = k.lookTime, k.looks+1 })
	defer time.Sleep(wait)
	return k.isBound(), nil
}

func (k kernelModel) Announce() error { return nil }

func (k kernelModel) AnnounceAdded() error {
	k.note("announce added")
	return nil
}

func (k kernelModel) Check() (err error) {
	k.set(func() { err = k.broken })
	return err
}

func (k kernelModel) Arm() error {
	k.set(func() { k.did, k.broken = append(k.did, "arm"), nil })
	return nil
}

type hookModel struct{ *host }

func (h hookModel) Run(ctx context.Context, role, _ Role, _ uint64, _ string) error {
	return h.run(ctx, string(role))
}

func (h hookModel) Prepare(ctx context.Context, _ string) error { return h.run(ctx, "PREPARE") }

func (h hookModel) Fence(ctx context.Context, previous cluster.Member, _ uint64, _ string) error {
	return h.run(ctx, "fence "+previous.Name)
}

func (h hookModel) run(ctx context.Context, what string) error {
	var duration, dies time.Duration
	h.set(func() { duration, dies = h.hookTime, h.hookDies })
	h.note("hook " + what)
	select {
	case <-time.After(duration):
	case <-ctx.Done():
		time.Sleep(dies)
	}
	h.note("hook done")
	return ctx.Err()
}

func want(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("did   %s\nwant  %s", got, want)
	}
}

// inBubble runs a test on virtual time and stops the agent at the end.
func inBubble(t *testing.T, f func(t *testing.T, h *host)) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t.Context())
		want(t, h.since(), "unbind, hook BACKUP, hook done")
		f(t, h)
		h.agent.Report(StopAsked{})
		<-h.ended
		if h.isBound() {
			t.Error("it ended with the address bound")
		}
	})
}

// inBubbleWith is inBubble with a policy.
func inBubbleWith(t *testing.T, p Policy, f func(t *testing.T, h *host)) {
	synctest.Test(t, func(t *testing.T) {
		h := startWith(t.Context(), p)
		h.since()
		f(t, h)
		h.agent.Report(StopAsked{})
		<-h.ended
	})
}
