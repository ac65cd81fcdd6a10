//go:build integration

package lab

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Each part has a cluster of its own, so that a failure in one does not spread.
func TestOperatorsSession(t *testing.T) {
	t.Parallel()
	type step func(*session, *testing.T)
	for name, steps := range map[string][]step{
		"transfer, leave and remove": {(*session).transfers, (*session).shrinks},
		"faults of the network":      {(*session).survivesNetworkFaults},
		"faults of the daemon":       {(*session).survivesDaemonFaults},
		"a failing check, no quorum": {(*session).failsACheck, (*session).losesQuorum},
		"reboots":                    {(*session).reboots, (*session).staysSilent},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSession(t, "eth0")
			s.forms(t)
			for _, step := range steps {
				step(s, t)
			}
			s.neverTwo(t)
		})
	}
}

// On Azure the address is usually on lo. There, too, a host without the lease must not answer.
func TestAddressOnLoopback(t *testing.T) {
	t.Parallel()
	s := newSession(t, "lo")
	t.Run("a cluster forms", s.forms)
	t.Run("transfer", s.transfers)
	s.survives(t, "crash", (*Host).Crash, (*Host).Heal)
	if all := s.prober.Timeline(0); all.Overlap() != 0 {
		t.Errorf("two hosts answered for %v: %v", all.Overlap(), all.Overlaps())
	}
}

func (s *session) forms(t *testing.T) {
	vm1, vm2, vm3 := s.Hosts[0], s.Hosts[1], s.Hosts[2]
	s.types(t, vm1, 3, "leader")
	_, command, ok := strings.Cut(s.types(t, vm1, 0, "init"), "vipd join 10.11.12.4 ")
	if !ok {
		t.Fatal("init did not print the command for the others")
	}
	token := strings.Fields(command) // --token TOKEN …
	s.types(t, vm2, 0, append([]string{"join", "10.11.12.4"}, token[:2]...)...)
	s.types(t, vm3, 0, append([]string{"join", "10.11.12.5"}, token[:2]...)...) // any member will do
	allVote(t, s.Lab)                                                           // a member that waits for its vote may ask for it again
	if got, want := s.types(t, vm2, 0, "join", "10.11.12.4"), "already a member"; !strings.Contains(got, want) {
		t.Errorf("joining again printed %q, want %q", got, want)
	}
	for _, h := range s.Hosts {
		status := s.types(t, h, 0, "status")
		for _, name := range []string{"vm1", "vm2", "vm3", "42.159.241.126"} {
			if !strings.Contains(status, name) {
				t.Errorf("%s# vipd status does not mention %s:\n%s", h, name, status)
			}
		}
	}
	s.whole(t)
}

// staysSilent adds the address, as a network configuration would, to a host whose vipd is stopped,
// and to a host that has just booted. Both must stay silent.
func (s *session) staysSilent(t *testing.T) {
	var stopped *Host
	heir := s.moves(t, func(holder *Host) error { stopped = holder; return s.daemons[holder].Stop() })
	from := s.prober.Now()
	silent := func(when string) {
		t.Helper()
		if err := stopped.AddAddress("eth0"); err != nil {
			t.Fatal(err)
		}
		settled(t, s.prober, heir)
		if seen := s.prober.Timeline(from); seen.First(stopped.Name) >= 0 {
			t.Errorf("%s, %s answers as well: %s", when, stopped, seen.Summary())
		}
	}
	silent("after an orderly stop")
	if r, err := stopped.Vipd(t.Context(), "check"); err != nil || r.Code != 2 || !strings.Contains(r.Stderr, foreign) {
		t.Errorf("vipd check: %+v, %v; want 2 and %q", r, err, foreign)
	}
	if err := stopped.Reboot(); err != nil {
		t.Fatal(err)
	}
	s.types(t, stopped, 0, "close")
	silent("after a boot")
	if err := s.daemons[stopped].Restart(); err != nil {
		t.Fatal(err)
	}
	err := WaitFor(long, func() (bool, error) { // after a restart the host can't take over while its old promises may still run
		r, err := stopped.Vipd(t.Context(), "transfer", stopped.Name)
		return r.Code == 0, err
	})
	if err != nil {
		t.Errorf("it does not take over again: %v", err)
	}
	s.whole(t)
}

const foreign = "this host has the address already, and not from vipd: 42.159.241.126/32 on eth0"

func (s *session) transfers(t *testing.T) {
	first := s.whole(t)
	for _, to := range append(s.Others(first), first) { // so each host has held once
		if got := s.moves(t, func(holder *Host) error { s.types(t, holder, 0, "transfer", to.Name); return nil }); got != to {
			t.Errorf("transfer to %s made %s the holder", to, got)
		}
	}
	s.moves(t, func(*Host) error { s.types(t, s.Hosts[1], 0, "transfer"); return nil })
	s.whole(t)
	for _, h := range s.Hosts {
		if calls := notified(t, h); !slices.ContainsFunc(calls, func(c Notification) bool { return c.State == "MASTER" }) {
			t.Errorf("%s was never told MASTER: %v", h, calls)
		}
	}
	if got := s.types(t, s.Hosts[2], 0, "explain"); !strings.Contains(got, "acquires the lease and takes over the VIP") {
		t.Errorf("nobody knows how the address moved:\n%s", got)
	}
	if got, want := s.types(t, s.Hosts[2], 0, "history"), " on vm2\n"; !strings.Contains(got, want) {
		t.Errorf("the history does not say %q:\n%s", want, got)
	}
}

func (s *session) survivesNetworkFaults(t *testing.T) {
	s.survives(t, "crash", (*Host).Crash, (*Host).Heal)
	s.survives(t, "cut off", func(h *Host) error { return h.CutPeers(Both) }, (*Host).Heal)
	s.survives(t, "deaf", func(h *Host) error { return h.CutPeers(In) }, (*Host).Heal)
	s.survives(t, "dumb", func(h *Host) error { return h.CutPeers(Out) }, (*Host).Heal)
}

func (s *session) survivesDaemonFaults(t *testing.T) {
	signal := func(sig unix.Signal) func(*Host) error {
		return func(h *Host) error { return s.daemons[h].Signal(sig) }
	}
	s.survives(t, "killed", signal(unix.SIGKILL), func(*Host) error { return nil })
	s.survives(t, "frozen", signal(unix.SIGSTOP), signal(unix.SIGCONT))
	s.survives(t, "stopped", func(h *Host) error { return s.daemons[h].Stop() }, func(h *Host) error { return s.daemons[h].Restart() })
}

// survives applies a fault to the holder, and repairs it once another host answers.
func (s *session) survives(t *testing.T, name string, fault, repair func(*Host) error) {
	t.Run(name, func(t *testing.T) {
		var hit *Host
		s.moves(t, func(holder *Host) error { hit = holder; return fault(holder) })
		if err := repair(hit); err != nil {
			t.Fatal(err)
		}
		s.whole(t)
	})
}

func (s *session) failsACheck(t *testing.T) {
	var sick *Host
	s.moves(t, func(holder *Host) error { sick = holder; return holder.Sicken() })
	if got := s.types(t, sick, 0, "status"); !strings.Contains(got, "appsvc") {
		t.Errorf("status does not name the failing check:\n%s", got)
	}
	if err := sick.Cure(); err != nil {
		t.Fatal(err)
	}
	s.whole(t)
}

// The first thing that people try: httpd runs on the holder, and the holder reboots. The page must
// still be there, from another host, and httpd must not run on the first host.
func (s *session) reboots(t *testing.T) {
	var rebooted *Host
	s.moves(t, func(holder *Host) error { rebooted = holder; return holder.Reboot() })
	leader := s.whole(t)
	balances(t, s.balancer, leader)
	if leader == rebooted {
		t.Errorf("%s holds the address again", rebooted)
	}
	if got := s.types(t, rebooted, 0, "leader"); got != leader.Name {
		t.Errorf("%s# vipd leader: %q, want %s", rebooted, got, leader)
	}
}

// A holder without a majority lets go, and no host takes over. Once the majority is back, one host
// does.
func (s *session) losesQuorum(t *testing.T) {
	holder := s.whole(t)
	others := s.Others(holder)
	for _, h := range others {
		if err := s.daemons[h].Signal(unix.SIGSTOP); err != nil {
			t.Fatal(err)
		}
	}
	err := WaitFor(long, func() (bool, error) {
		seen := s.prober.Timeline(s.prober.Now() - short)
		return len(seen.Ticks)-seen.Missed() >= 50 && seen.First(holder.Name) < 0, nil
	})
	if err != nil {
		t.Errorf("%s still answers without a majority", holder)
	}
	err = WaitFor(long, func() (bool, error) {
		asked, err := holder.Vipd(t.Context(), "leader")
		return asked.Code == 3, err
	})
	if err != nil {
		t.Errorf("%s still names a leader: %v", holder, err)
	}
	for _, h := range others {
		if err := s.daemons[h].Signal(unix.SIGCONT); err != nil {
			t.Fatal(err)
		}
	}
	s.whole(t)
}

// leaves makes the host leave its cluster, and waits until its daemon runs again without a cluster.
func (s *session) leaves(t *testing.T, h *Host) {
	t.Helper()
	s.types(t, h, 0, "leave")
	err := WaitFor(long, func() (bool, error) {
		asked, err := h.Vipd(t.Context(), "leader")
		return asked.Code == 3, err
	})
	if err != nil {
		t.Fatalf("vipd on %s after it has left: %v", h, err)
	}
}

func (s *session) shrinks(t *testing.T) {
	leader := s.whole(t)
	others := s.Others(leader)
	starts := func() int { return strings.Count(s.daemons[others[0]].Log(), "vipd is running") }
	before := starts()
	s.leaves(t, others[0])
	if err := others[0].Join(t.Context(), leader); err != nil {
		t.Fatal(err)
	}
	leader = s.whole(t)
	if after := starts(); after != before {
		t.Errorf("the log of %s tells of %d starts after it left and joined, of %d before", others[0], after, before)
	}
	others = s.Others(leader)
	if err := s.daemons[others[1]].Stop(); err != nil {
		t.Fatal(err)
	}
	s.types(t, leader, 0, "remove", others[1].Name)
	if got := s.types(t, leader, 0, "leader"); got != leader.Name {
		t.Errorf("after remove the leader is %q, want %s", got, leader)
	}
	// The holder itself leaves a cluster of two: the other host goes on alone.
	s.types(t, leader, 0, "leave")
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	if _, err := s.prober.Settled(ctx, 100*time.Millisecond, func(h *Host) bool { return h == others[0] }); err != nil {
		t.Error(err)
	}
}

// neverTwo checks all results of the prober: two hosts never answered at once, and each MASTER
// script ran while its host held the address.
func (s *session) neverTwo(t *testing.T) {
	all := s.prober.Timeline(0)
	if overlap := all.Overlap(); overlap != 0 {
		t.Errorf("two hosts answered for %v: %v", overlap, all.Overlaps())
	}
	t.Logf("%d ticks, %d left out, %d unclear", len(all.Ticks), all.Missed(), all.Unclear())
	for _, h := range s.Hosts {
		for _, call := range notified(t, h) {
			at := s.prober.At(call.At)
			if call.State == "MASTER" && !heldAt(all, h, at) {
				around := all.Between(at-50*time.Millisecond, at+50*time.Millisecond)
				t.Errorf("%s was told MASTER at %v, when it did not hold the address; 50 ms before to 50 ms after: %s; %d left out",
					h, at, around.Summary(), around.Missed())
			}
		}
	}
}

// heldAt reports whether the host answered a probe in the two seconds before at, or the first probe
// after at. The first probe may be late if the machine delays the prober.
func heldAt(all Timeline, h *Host, at time.Duration) bool {
	host := slices.Index(all.Hosts, h.Name)
	for _, tick := range all.Between(at-2*time.Second, at+time.Second).Ticks {
		switch {
		case tick.Sent < 0:
		case tick.Answered.Has(host):
			return true
		case tick.Sent > at:
			return false
		}
	}
	return false
}

func notified(t *testing.T, h *Host) []Notification {
	t.Helper()
	calls, err := h.Notified()
	if err != nil {
		t.Fatal(err)
	}
	return calls
}
