//go:build integration

package lab

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/testkit"
)

// detect is longer than the default, so that a busy machine, which may stop all hosts for two
// seconds, does not look like a fault. The bench measures how fast vipd is.
const detect = 3 * time.Second

// steady is longer than the quarantine of a daemon that has just started.
const steady = detect + 200*time.Millisecond

// session is three hosts with vipd, Apache and a check, behind a balancer, and a poller that
// requests pages.
type session struct {
	*Lab
	prober   *Prober
	balancer *Balancer
	poller   *Poller
	daemons  map[*Host]*Daemon

	firstSeen map[incarnation]time.Time
}

// incarnation is a member between two quarantines: each join and each start of its daemon begins one.
type incarnation struct {
	member string
	starts int
}

func newSession(t *testing.T, link string) *session {
	t.Helper()
	binary := vipdOf(t)
	s := bareSession(t)
	for _, h := range s.Hosts {
		s.install(t, h, VipdConfig{Binary: binary, Interface: link, Detect: detect})
	}
	return s
}

// bareSession is a session whose hosts have no vipd yet.
func bareSession(t *testing.T) *session {
	t.Helper()
	s := &session{Lab: newTestLab(t, Config{}), daemons: map[*Host]*Daemon{}}
	s.prober = startProber(t, s.Lab)
	s.balancer = s.StartBalancer(BalancerConfig{Interval: 50 * time.Millisecond})
	s.poller = s.StartPoller(20 * time.Millisecond)
	return s
}

// install does what an operator does on a host before the cluster is formed.
func (s *session) install(t *testing.T, h *Host, cfg VipdConfig) {
	t.Helper()
	var err error
	if cfg.Notify, err = h.InstallApache(); err != nil {
		t.Fatal(err)
	}
	if cfg.Check, err = h.InstallCheck(); err != nil {
		t.Fatal(err)
	}
	cfg.RestartDelay = 100 * time.Millisecond
	s.starts(t, h, func() (*Daemon, error) { return h.StartVipd(cfg) })
}

// types runs a vipd command on the host, checks the exit code, and returns the output. On an
// overloaded machine a lease may be lost at any time, so types repeats a command that finds no
// leader. Any other failure counts.
func (s *session) types(t *testing.T, h *Host, code int, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	r, err := h.Vipd(ctx, args...)
	for err == nil && r.Code != code && r.Code == control.CodeNoLeader {
		t.Logf("%s# vipd %s: exit code %d: %s", h, strings.Join(args, " "), r.Code, r.Stderr)
		time.Sleep(100 * time.Millisecond)
		r, err = h.Vipd(ctx, args...)
	}
	if err != nil {
		t.Fatal(err)
	}
	if r.Code != code {
		t.Fatalf("%s# vipd %s: exit code %d, want %d\n%s%s", h, strings.Join(args, " "), r.Code, code, r.Stdout, r.Stderr)
	}
	return strings.TrimSpace(r.Stdout)
}

// whole waits until all hosts name one leader, this leader alone has answered for longer than
// detect, the other members could take over, and the leader's page arrives.
func (s *session) whole(t *testing.T) *Host {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	var missing error
	for ; ; Pause(ctx, 200*time.Millisecond) {
		leader, err := s.Agreed(ctx)
		if err != nil {
			t.Fatal(errors.Join(err, missing))
		}
		if missing = errors.Join(s.membersReady(ctx, leader), s.hasAnswered(leader)); missing == nil {
			pageOf(t, s.prober, s.poller, leader)
			return leader
		}
	}
}

// hasAnswered returns an error unless the host alone has answered for the time steady, up to now.
func (s *session) hasAnswered(h *Host) error {
	now := s.prober.Now() - 2*s.prober.interval // answers to the newest rounds are still under way
	seen := s.prober.Timeline(now - steady)
	if seen = seen.Between(seen.Start, now); now < steady || s.prober.only(seen) != h {
		return fmt.Errorf("%s has not alone answered for %v: %s", h, steady, seen.Summary())
	}
	return nil
}

// membersReady returns an error for each member that could not vote or take over now, unless the
// test has caused that.
func (s *session) membersReady(ctx context.Context, leader *Host) error {
	status, err := leader.Status(ctx)
	if err != nil {
		return err
	}
	if s.firstSeen == nil {
		s.firstSeen = map[incarnation]time.Time{}
	}
	var errs []error
	for _, m := range status.Cluster.Members {
		h := s.Host(m.Name)
		if s.daemons[h] == nil {
			continue // a witness in a store
		}
		this := incarnation{m.ID, len(s.daemons[h].Starts())}
		if s.firstSeen[this].IsZero() {
			s.firstSeen[this] = time.Now()
		}
		exempt := m.Witness || m.Paused || testkit.Exists(filepath.Join(h.Dir, "sick"))
		switch {
		case time.Since(s.firstSeen[this]) < steady:
			errs = append(errs, fmt.Errorf("%s may still be in quarantine", h))
		case !m.Voter, !m.Healthy && !exempt, m.Contact == nil, m.Contact.Duration() > detect/2:
			errs = append(errs, fmt.Errorf("%s is not ready: %+v", h, m))
		}
	}
	return errors.Join(errs...)
}

// stays fails the test unless the host alone answers for the time steady, from now on.
func (s *session) stays(t *testing.T, holder *Host) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	if _, err := s.prober.Settled(ctx, steady, func(h *Host) bool { return h == holder }); err != nil {
		t.Errorf("%s should keep the address: %v", holder, err)
	}
}

// moves calls happens with the holder, waits until another host answers, and returns that host.
func (s *session) moves(t *testing.T, happens func(holder *Host) error) *Host {
	t.Helper()
	holder := s.whole(t)
	from := s.prober.Now()
	if err := happens(holder); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	heir, err := s.prober.Settled(ctx, 100*time.Millisecond, func(h *Host) bool { return h != holder })
	if err != nil {
		t.Fatal(err)
	}
	t.Log(s.prober.Timeline(from).Summary())
	return heir
}
