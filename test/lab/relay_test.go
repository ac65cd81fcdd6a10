//go:build integration

package lab

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Clients reach the holder by each host, also by a host whose daemon is dead.
func TestEachHostIsAnEntrance(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	s := &session{Lab: newTestLab(t, Config{}), daemons: map[*Host]*Daemon{}}
	s.prober = startProber(t, s.Lab)
	for _, h := range s.Hosts {
		s.install(t, h, VipdConfig{Binary: binary, Detect: detect, Interface: "lo", More: "relay: true\nprobe: {listen: 0.0.0.0:761}"})
	}
	if err := s.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	allVote(t, s.Lab)
	ctx := t.Context()
	holder, err := s.prober.Whole(ctx, detect, s.Agreed)
	if err != nil {
		t.Fatal(err)
	}
	s.enteredByAll(t, holder)
	for _, h := range s.Hosts {
		if r, err := h.Exec(ctx, "curl", "-sSf", "http://127.0.0.1:761/"); err != nil || r.Code != 0 {
			t.Errorf("%s says no to the load balancer: %v %s%s", h, err, r.Stdout, r.Stderr)
		}
	}
	s.drainedByPause(t, holder)
	if err := s.daemons[holder].Signal(unix.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	heir, err := s.prober.Settled(ctx, 100*time.Millisecond, func(h *Host) bool { return h != holder })
	if err != nil {
		t.Fatal(err)
	}
	s.enteredByAll(t, heir)
	if err := s.daemons[holder].Signal(unix.SIGCONT); err != nil {
		t.Fatal(err)
	}
	if all := s.prober.Timeline(0); all.Overlap() != 0 {
		t.Errorf("two hosts answered for %v", all.Overlap())
	}
}

// drainedByPause checks that a paused standby fails the probe and still relays.
func (s *session) drainedByPause(t *testing.T, holder *Host) {
	t.Helper()
	standby := s.Others(holder)[0]
	for _, step := range [][2]string{{"pause", "draining\n503"}, {"resume", "relay\n200"}} {
		if r, err := standby.Vipd(t.Context(), step[0]); err != nil || r.Code != 0 {
			t.Fatalf("%s: %v %s", step[0], err, r.Stderr)
		}
		if got, err := standby.Run(t.Context(), "curl", "-s", "-w", "%{http_code}", "http://127.0.0.1:761/"); err != nil || got != step[1] {
			t.Errorf("after %s the probe says %q (%v), want %q", step[0], got, err, step[1])
		}
		s.enteredByAll(t, holder)
	}
}

// Two groups share the tunnel, and have different holders. The default group does not relay.
func TestEachHostIsAnEntranceForEachGroup(t *testing.T) {
	t.Parallel()
	binary, l, groups := vipdOf(t), newTestLab(t, Config{}), []string{"web", "db"}
	for i, h := range l.Hosts {
		more := "preempt: true\npreempt_delay: 0s\ngroups:"
		for j, name := range groups {
			more += fmt.Sprintf("\n  %s: {priority: %d, relay: true, probe: {listen: '0.0.0.0:%d'}, vip: {interface: lo, addresses: [%s/32]}}",
				name, map[bool]int{true: 150, false: 100}[i == j], 771+j, GroupAddress(j))
		}
		if _, err := h.StartVipd(VipdConfig{Binary: binary, Detect: detect, More: more}); err != nil {
			t.Fatal(err)
		}
	}
	ctx := t.Context()
	if err := l.FormCluster(ctx); err != nil {
		t.Fatal(err)
	}
	for j, name := range groups {
		for i, by := range l.Hosts {
			if err := l.Client.IP("route replace " + GroupAddress(j).String() + " via " + by.Address.String()); err != nil {
				t.Fatal(err)
			}
			want := map[bool]string{true: "holder", false: "relay"}[i == j]
			err := WaitFor(long, func() (bool, error) {
				probe, err := by.Exec(ctx, "curl", "-s", fmt.Sprintf("http://127.0.0.1:%d/", 771+j))
				if err != nil || strings.TrimSpace(probe.Stdout) != want {
					return false, err
				}
				ping, err := l.Client.Exec(ctx, "ping", "-nc1", "-W1", GroupAddress(j).String())
				return ping.Code == 0, err
			})
			if err != nil {
				t.Errorf("%s by %s, as %s: %v", name, by, want, err)
			}
		}
	}
}

// enteredByAll requests a page by each host, and fails the test if the holder does not answer.
func (s *session) enteredByAll(t *testing.T, holder *Host) {
	t.Helper()
	for _, by := range s.Hosts {
		if err := s.Client.IP("route replace " + s.Floating.String() + " via " + by.Address.String()); err != nil {
			t.Fatal(err)
		}
		err := WaitFor(long, func() (bool, error) { // the service starts after the address is there
			r, err := s.Client.Exec(t.Context(), "curl", "-s", "-m", "1", "http://"+s.Floating.String()+"/")
			return r.Stdout == holder.Name+"\n", err
		})
		if err != nil {
			t.Errorf("%s, by %s: %v", holder, by, err)
		}
	}
}

// A client that is reset while nobody holds would lose its SYN, and retransmit it after a second.
func TestASwitchoverWithTheRelayResetsClientsOnlyOnceTheSuccessorServes(t *testing.T) {
	t.Parallel()
	const clients = 10
	binary, l, ctx := vipdOf(t), newTestLab(t, Config{}), t.Context()
	prober := startProber(t, l)
	for _, h := range l.Hosts {
		if err := h.RunApache(); err != nil {
			t.Fatal(err)
		}
		if _, err := h.StartVipd(VipdConfig{Binary: binary, Detect: detect, Interface: "lo", More: "relay: true\nprobe: {listen: 0.0.0.0:761}"}); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.FormCluster(ctx); err != nil {
		t.Fatal(err)
	}
	allVote(t, l)
	holder, err := prober.Whole(ctx, detect, l.Agreed)
	if err != nil {
		t.Fatal(err)
	}
	(&session{Lab: l}).enteredByAll(t, holder)
	counter := fmt.Sprintf("table ip early { chain input { type filter hook input priority 0; ip ttl %d tcp flags rst counter; }; }", holder.ttl())
	if _, err := l.Client.Run(ctx, "nft", counter); err != nil {
		t.Fatal(err)
	}
	load := l.StartPersistentLoad(clients)
	err = WaitFor(long, func() (bool, error) {
		sockets, err := holder.Run(ctx, "ss", "-Htn", "state", "established", "sport", "=", ":80")
		return strings.Count(sockets, "\n") >= clients, err
	})
	if err != nil {
		t.Fatal(err)
	}
	Pause(ctx, 5*persistentPause) // a client counts a break only after its first page
	if _, err := holder.orders(ctx, "transfer"); err != nil {
		t.Fatal(err)
	}
	err = WaitFor(long, func() (bool, error) {
		return len(slices.DeleteFunc(load.Breaks(), func(b Break) bool { return b.Away == 0 })) >= clients, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := l.Client.Run(ctx, "nft", "list", "table", "ip", "early"); err != nil || !strings.Contains(got, "packets 0 ") {
		t.Errorf("the old holder has reset clients: %v\n%s", err, got)
	}
}
