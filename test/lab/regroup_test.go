//go:build integration

package lab

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// An operator moves the address into a group and back, on one host after the other. Meanwhile the files of
// the hosts have the address in different places, and each place has a leader of its own.
func TestAnAddressThatMovesIntoAGroupHasOneHolder(t *testing.T) {
	t.Parallel()
	r := &reloads{Lab: newTestLab(t, Config{}), cfg: VipdConfig{Binary: vipdOf(t), Detect: detect}}
	p, err := r.StartProberFor(r.Floating, 2*time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	var daemons []*Daemon
	for _, h := range r.Hosts {
		daemons = append(daemons, started(t, h, func() (*Daemon, error) { return h.StartVipd(r.cfg) }))
	}
	if err := r.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	allVote(t, r.Lab)
	if r.holder, err = r.Agreed(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, inside := range []bool{true, false} {
		others := slices.DeleteFunc(slices.Clone(r.Hosts), func(h *Host) bool { return h == r.holder })
		for _, h := range others {
			r.regroup(t, h, inside)
		}
		err = WaitFor(long, func() (bool, error) {
			text := r.types(t, others[0], 0, "status", "-o", "json")
			return strings.Contains(text, fmt.Sprintf("%s is outside of the groups on %s", r.Floating, r.holder)) == inside, nil
		})
		if err != nil {
			t.Error(err)
		}
		if inside {
			time.Sleep(6 * time.Second) // the leader of the group could ask twice who has the address
		}
		r.regroup(t, r.holder, inside)
		if r.holder, err = p.Settled(t.Context(), 200*time.Millisecond, nil); err != nil {
			t.Fatal(err)
		}
	}
	for _, d := range daemons {
		if strings.Contains(d.Log(), "ANOTHER HOST ANSWERS") {
			t.Errorf("a host that leads the group calls the holder an outsider:\n%s", d.Log())
		}
	}
	all := p.Timeline(0)
	if all.Overlap() != 0 {
		t.Errorf("two hosts answered for %v: %v", all.Overlap(), all.Overlaps())
	}
	t.Logf("the move took %v", all.Longest())
}

// regroup writes the floating address into a group of the file, or out of it, and has the daemon take that
// over.
func (r *reloads) regroup(t *testing.T, h *Host, into bool) {
	t.Helper()
	outside := fmt.Sprintf("vip:\n  interface: eth0\n  addresses:\n    - %s\n", r.Floating)
	inside := fmt.Sprintf("groups:\n  web: {vip: {interface: eth0, addresses: [%s]}}\n", r.Floating)
	file := h.vipdYAML(r.cfg)
	if into {
		file = strings.Replace(file, outside, inside, 1)
	}
	if _, err := h.WriteFile("vipd.yaml", file, 0o644); err != nil {
		t.Fatal(err)
	}
	r.types(t, h, 0, "reload")
}
