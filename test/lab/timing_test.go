//go:build integration

package lab

import (
	"context"
	"strings"
	"testing"
	"time"
)

// A planned move waits for the probes of the balancer. So the balancer sends to the new holder as soon
// as that host holds, and not an interval later. vipd allows for delays of a twentieth of the interval, which other labs
// on the same cores exceed, so this one runs alone.
func TestTheBalancerFollowsAPlannedMoveAtOnce(t *testing.T) {
	const interval = 2 * time.Second
	binary := vipdOf(t)
	s := &session{Lab: newTestLab(t, Config{}), daemons: map[*Host]*Daemon{}}
	s.prober = startProber(t, s.Lab)
	b := s.StartBalancer(BalancerConfig{Port: 761, Interval: interval})
	for _, h := range s.Hosts {
		s.install(t, h, VipdConfig{Binary: binary, Detect: detect, Interface: "lo", More: "probe: {listen: 0.0.0.0:761}"})
	}
	if err := s.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	allVote(t, s.Lab)
	// A busy machine that delays a probe or a daemon by a twentieth of the interval spoils one move.
	var prompt, late []time.Duration
	for len(prompt) < 2 && len(late) < 2 {
		if lag := s.balancerLag(t, b, interval); lag <= interval/4 {
			prompt = append(prompt, lag)
		} else {
			late = append(late, lag)
		}
	}
	if len(late) == 2 {
		t.Errorf("the balancer follows %v after two moves, and %v after the others", late, prompt)
	}
	if all := s.prober.Timeline(0); all.Overlap() != 0 {
		t.Errorf("two hosts answered for %v", all.Overlap())
	}
}

// balancerLag runs a switchover, and returns how much later the balancer sends to the new holder alone.
func (s *session) balancerLag(t *testing.T, b *Balancer, interval time.Duration) time.Duration {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	holder, err := s.prober.Whole(ctx, 2*interval, s.Agreed) // meanwhile each host has seen two probes
	if err != nil {
		t.Fatal(err)
	}
	balances(t, b, holder)
	successor, logged := s.Others(holder)[0], len(s.daemons[holder].Log())
	s.types(t, holder, 0, "transfer", successor.Name)
	moved := time.Now()
	balances(t, b, successor)
	lag := time.Since(moved)
	if !strings.Contains(s.daemons[holder].Log()[logged:], "the move waits until the load balancer has probed both hosts") {
		t.Errorf("%s did not wait for the probes", holder)
	}
	return lag
}
