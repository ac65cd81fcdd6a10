//go:build integration

package lab

import (
	"context"
	"strings"
	"testing"
	"time"
)

// A planned move waits for the probes of the balancer. So the balancer sends to the new holder as soon
// as that host holds, and not an interval later.
func TestTheBalancerFollowsAPlannedMoveAtOnce(t *testing.T) {
	t.Parallel()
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
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	holder, err := s.prober.Whole(ctx, interval, s.Agreed) // meanwhile the hosts have seen some probes
	if err != nil {
		t.Fatal(err)
	}
	balances(t, b, holder)
	heir := s.Others(holder)[0]
	s.types(t, holder, 0, "transfer", heir.Name)
	moved := time.Now()
	balances(t, b, heir)
	if late := time.Since(moved); late > interval/4 {
		t.Errorf("the balancer follows %v after the move", late)
	}
	if !strings.Contains(s.daemons[holder].Log(), "the move waits until the load balancer has probed both hosts") {
		t.Errorf("%s did not wait for the probes", holder)
	}
	if all := s.prober.Timeline(0); all.Overlap() != 0 {
		t.Errorf("two hosts answered for %v", all.Overlap())
	}
}
