//go:build integration

package lab

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
)

// Two groups of addresses prefer different hosts. When one of these hosts crashes, its group moves, and
// the other group stays where it is. When a daemon is stopped, it hands over all that it holds.
func TestGroupsPreferDifferentHosts(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	l := newTestLab(t, Config{})
	prefers := []string{"web", "db"} // vm1 and vm2
	var probers []*Prober
	for i := range prefers {
		p, err := l.StartProberFor(GroupAddress(i), 5*time.Millisecond)
		if err != nil {
			t.Fatal(err)
		}
		probers = append(probers, p)
	}
	var daemons []*Daemon
	for i, h := range l.Hosts {
		more := "preempt: true\npreempt_delay: 1s\ngroups:"
		for j, name := range prefers {
			priority := 100
			if i == j {
				priority = 150
			}
			more += fmt.Sprintf("\n  %s: {priority: %d, vip: {interface: eth0, addresses: [%s/32]}}", name, priority, GroupAddress(j))
		}
		d, err := h.StartVipd(VipdConfig{Binary: binary, Detect: detect, More: more})
		if err != nil {
			t.Fatal(err)
		}
		daemons = append(daemons, d)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*long)
	defer cancel()
	if err := l.FormCluster(ctx); err != nil {
		t.Fatal(err)
	}
	for _, group := range prefers {
		allVote(t, l, "-g", group) // a host without a vote can't take over
	}
	answers := func(group int, wanted func(*Host) bool) {
		t.Helper()
		if _, err := probers[group].Settled(ctx, 200*time.Millisecond, wanted); err != nil {
			t.Fatalf("%s: %v", prefers[group], err)
		}
	}
	is := func(i int) func(*Host) bool { return func(h *Host) bool { return h == l.Hosts[i] } }
	answers(0, is(0))
	answers(1, is(1))
	if err := l.Hosts[0].Crash(); err != nil {
		t.Fatal(err)
	}
	answers(0, func(h *Host) bool { return h != l.Hosts[0] })
	answers(1, is(1))
	if err := l.Hosts[0].Heal(); err != nil {
		t.Fatal(err)
	}
	text, err := l.Hosts[1].Run(ctx, "ip", "-o", "-4", "address", "show") // it may hold both
	if err != nil {
		t.Fatal(err)
	}
	if err := daemons[1].Stop(); err != nil {
		t.Fatal(err)
	}
	for i := range prefers {
		if strings.Contains(text, GroupAddress(i).String()+"/") {
			answers(i, func(h *Host) bool { return h != l.Hosts[1] })
		}
	}
	for i, p := range probers {
		if all := p.Timeline(0); all.Overlap() != 0 {
			t.Errorf("two hosts answered for %s for %v: %v", prefers[i], all.Overlap(), all.Overlaps())
		}
	}
}
