package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/test/lab"
)

// stage is the lab with all programs of the demo.
type stage struct {
	*lab.Stage
	out    *screen
	vipd   string
	poller *lab.Poller
}

// newStage makes the hosts, a load balancer and a client.
func newStage(vipd string, out *screen) (*stage, error) {
	s := &stage{out: out, vipd: vipd}
	return s, lab.OpenStage(lab.Config{}, func(empty *lab.Stage) error {
		s.Stage = empty
		return s.build()
	})
}

func (s *stage) build() error {
	s.out.heading("Three hosts, a load balancer, a client")
	s.out.line("vm1 10.11.12.4, vm2 10.11.12.5, vm3 10.11.12.6 and a client 10.11.12.100, each with a kernel network of its own.")
	s.out.line("The load balancer asks each host's port 80 every 100 ms (a cloud's every 5 s) and routes %s", s.Floating)
	s.out.line("to the hosts that answer, with the destination address untouched; hosts answer the client straight.")
	s.StartBalancer(lab.BalancerConfig{Interval: 100 * time.Millisecond})
	if err := s.StartAll(s.startVipd); err != nil {
		return err
	}
	s.poller = s.StartPoller(20 * time.Millisecond)
	return nil
}

// cluster forms the cluster as an operator would.
func (s *stage) cluster(ctx context.Context) error {
	s.out.heading("The cluster")
	if err := s.form(ctx); err != nil {
		return err
	}
	holder, err := s.whole(ctx)
	if err != nil {
		return err
	}
	s.out.line("The page at http://%s/ comes from %s.", s.Floating, holder)
	return nil
}

func (s *stage) startVipd(h *lab.Host) (*lab.Daemon, error) {
	notify, err := h.InstallApache()
	if err != nil {
		return nil, err
	}
	check, err := h.InstallCheck()
	if err != nil {
		return nil, err
	}
	checks := fmt.Sprintf(`checks:
  - {name: appsvc, script: %s, interval: 1s, timeout: 30s, fall: 2, rise: 2}
  - {name: web, when: holder, http: {url: "http://127.0.0.1/"}, interval: 1s, fall: 2}`, check)
	return h.StartVipd(lab.VipdConfig{Binary: s.vipd, Notify: notify, More: checks})
}

func (s *stage) form(ctx context.Context) error {
	vm1, vm2, vm3 := s.Hosts[0], s.Hosts[1], s.Hosts[2]
	join, err := s.founds(ctx, vm1)
	if err != nil {
		return err
	}
	for _, typed := range []struct {
		host    *lab.Host
		command []string
	}{
		{vm2, join},
		{vm3, join},
		{vm3, []string{"leader"}},
		{vm1, []string{"status"}},
	} {
		if _, err := s.types(ctx, typed.host, typed.command...); err != nil {
			return err
		}
	}
	return nil
}

// founds founds the cluster on a host, and returns the command with which the others join.
func (s *stage) founds(ctx context.Context, h *lab.Host) (join []string, err error) {
	printed, err := s.types(ctx, h, "init")
	if err != nil {
		return nil, err
	}
	return strings.Fields(printed)[1:5], nil // join PEER --token TOKEN; the name of the program and its configuration differ from host to host
}

// types shows and runs a vipd command on a host, and returns the standard output of the command.
func (s *stage) types(ctx context.Context, h *lab.Host, args ...string) (string, error) {
	s.out.typed("%s# vipd %s", h, strings.Join(args, " "))
	r, err := h.Vipd(ctx, args...)
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(r.Stderr + r.Stdout) {
		s.out.line("%s", strings.TrimRight(line, "\n"))
	}
	if r.Code != 0 {
		return "", fmt.Errorf("%s# vipd %s: exit code %d", h, strings.Join(args, " "), r.Code)
	}
	return r.Stdout, nil
}

// whole waits until it is known who has the address, this host alone has answered for a second, and
// its page is there. It returns the host. A second is longer than detect, so restarted daemons may
// vote again.
func (s *stage) whole(ctx context.Context) (*lab.Host, error) {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	began := time.Now()
	holder, err := s.Prober.Whole(ctx, time.Second, s.Agreed)
	if err != nil {
		return nil, err
	}
	for {
		polls := s.poller.Polls(began)
		if n := len(polls); n > 0 && polls[n-1].Page == holder.Name {
			return holder, nil
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("waiting for the page of %s: %w", holder, context.Cause(ctx))
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// awaitPageOfOther waits until another host than h serves the page.
func (s *stage) awaitPageOfOther(ctx context.Context, h *lab.Host) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	isOfOther := func(p lab.Poll) bool { return p.Err == nil && p.Page != h.Name }
	for since := time.Now().Add(-time.Second); !slices.ContainsFunc(s.poller.Polls(since), isOfOther); {
		if !wait.Sleep(ctx, 20*time.Millisecond) {
			return fmt.Errorf("waiting for the page of another host than %s: %w", h, context.Cause(ctx))
		}
	}
	return nil
}
