//go:build integration

package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
)

// pairSite is a pair of vm1 and vm2 with a gateway. vm3 has no vipd until a test starts it.
type pairSite struct {
	*session
	t        *testing.T
	config   VipdConfig
	power    *PowerSwitch // in the mode fence
	vm1, vm2 *Host
}

// newPairSite returns a pair that is ready for a fault. A daemon that is killed stays down.
func newPairSite(t *testing.T, mode pair.Mode) *pairSite {
	t.Helper()
	s := barePairSite(t)
	s.pairUp(vipdOf(t), mode)
	return s
}

// pairUp starts a program on both hosts, and makes them a pair.
func (s *pairSite) pairUp(binary string, mode pair.Mode) {
	s.t.Helper()
	s.config.Binary = binary
	if mode == pair.Fence {
		power, err := s.StartPowerSwitch(detect)
		s.must(err)
		s.power = power
		s.config.More = power.Keys
	}
	s.start(s.vm1)
	s.start(s.vm2)
	s.form()
	s.types(s.t, s.vm1, 0, "pair", string(mode))
	s.ready()
}

// barePairSite is a pairSite whose hosts have no vipd yet.
func barePairSite(t *testing.T) *pairSite {
	t.Helper()
	l := newTestLab(t, Config{Gateway: true})
	return &pairSite{
		session: &session{Lab: l, prober: startProber(t, l), daemons: map[*Host]*Daemon{}},
		t:       t, config: VipdConfig{Detect: detect, RestartDelay: time.Hour}, vm1: l.Hosts[0], vm2: l.Hosts[1],
	}
}

func (s *pairSite) start(h *Host) {
	s.t.Helper()
	s.starts(s.t, h, func() (*Daemon, error) { return h.StartVipd(s.config) })
}

func (s *pairSite) form() {
	s.t.Helper()
	s.types(s.t, s.vm1, 0, "init")
	s.must(s.vm2.Join(s.t.Context(), s.vm1))
}

func (s *pairSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// peer returns the other host of the pair.
func (s *pairSite) peer(of *Host) *Host {
	if of == s.vm1 {
		return s.vm2
	}
	return s.vm1
}

// ready waits until all hosts with a daemon vote, are in contact and out of quarantine, and one of them has answered
// alone for longer than detect. It returns that host and its peer.
func (s *pairSite) ready() (holder, standby *Host) {
	s.t.Helper()
	var missing error
	if err := WaitFor(long, func() (bool, error) {
		if holder = s.prober.Answering(); holder == nil {
			missing = errors.New("nobody answers")
		} else {
			missing = errors.Join(s.membersReady(s.t.Context(), holder), s.hasAnswered(holder), s.follow(holder))
		}
		return missing == nil, nil
	}); err != nil {
		s.t.Fatalf("waiting for a pair that is ready: %v", missing)
	}
	return holder, s.peer(holder)
}

// follow returns an error unless all hosts with a daemon name the holder.
func (s *pairSite) follow(holder *Host) error {
	for h := range s.daemons {
		if status, err := h.Status(s.t.Context()); err != nil || status.Holder == nil || status.Holder.Name != holder.Name {
			return errors.Join(err, fmt.Errorf("%s names the holder %+v: %q", h, status.Holder, status.Warnings))
		}
	}
	return nil
}

// await waits until the status of a host is as wanted, and returns it.
func (s *pairSite) await(h *Host, what string, wanted func(control.Status) bool) (status control.Status) {
	s.t.Helper()
	var last error
	if err := WaitFor(long, func() (bool, error) {
		status, last = h.Status(s.t.Context())
		return last == nil && wanted(status), nil
	}); err != nil {
		s.t.Fatalf("waiting until %s %s: %v; its warnings: %q; its history: %+v", h, what, last, status.Warnings, status.History)
	}
	return status
}

// waits waits until the host says that it does not take over, and for what.
func (s *pairSite) waits(h *Host) {
	s.t.Helper()
	s.await(h, "says what it waits for", func(status control.Status) bool {
		return slices.ContainsFunc(status.Diagnostics, func(d control.Diagnostic) bool { return d.Code == "pair_waits" })
	})
}

// watch returns what the prober sees while something happens.
func (s *pairSite) watch(happens func()) Timeline {
	from := s.prober.Now()
	happens()
	to := s.prober.Now()
	time.Sleep(short) // for the answers to the last probes
	seen := s.prober.Timeline(from).Between(from, to)
	// At either end, rounds that were never sent would count as an outage.
	for len(seen.Ticks) > 0 && seen.Ticks[0].Sent < 0 {
		seen = seen.Between(seen.due(1), to)
	}
	for n := len(seen.Ticks); n > 0 && seen.Ticks[n-1].Sent < 0; n-- {
		seen.Ticks = seen.Ticks[:n-1]
	}
	return seen
}

// undisturbed fails the test unless the holder, and no other host, answers every probe while something happens.
func (s *pairSite) undisturbed(what string, holder *Host, happens func()) {
	s.t.Helper()
	if seen := s.watch(happens); s.prober.only(seen) != holder {
		s.t.Errorf("%s: %s should answer every probe alone: %s", what, holder, seen.Summary())
	}
}

// switchover fails the test unless the VIP goes to the host sooner than it could in a failover.
func (s *pairSite) switchover(what string, to *Host, happens func()) {
	s.t.Helper()
	seen := s.watch(func() { happens(); settled(s.t, s.prober, to) })
	if s.t.Logf("%s: %s", what, seen.Summary()); seen.Longest() > detect/3 {
		s.t.Errorf("%s: the VIP was away for longer than a switchover takes", what)
	}
}

// outlastATakeover waits for longer than a host needs to notice its peer's silence and to take over.
func outlastATakeover(ctx context.Context) { Pause(ctx, 2*detect) }

func (s *pairSite) noOverlap() {
	s.t.Helper()
	if seen := s.prober.Timeline(0); seen.Overlap() != 0 {
		s.t.Errorf("two hosts answered: %s", seen.Summary())
	}
}

// fenced fails the test unless exactly these hosts have been switched off. The takeover and the service's rule each
// fence the same host.
func (s *pairSite) fenced(want ...*Host) {
	s.t.Helper()
	if s.power == nil {
		return
	}
	if got, err := s.power.Fenced(); err != nil || !slices.Equal(slices.Compact(got), want) {
		s.t.Errorf("the fence device has switched off %v, want %v: %v", got, want, err)
	}
}
