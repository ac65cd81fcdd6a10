//go:build integration

package vip

import (
	"maps"
	"slices"
	"testing"

	bpflink "github.com/cilium/ebpf/link"
	"github.com/google/go-cmp/cmp"
)

// TestWhatHappensToProgramsIsNotedUntilTheGateIsInOrder has two gates, as two groups of addresses have. Only
// the second one is checked after each change.
func TestWhatHappensToProgramsIsNotedUntilTheGateIsInOrder(t *testing.T) {
	aboutTCX(t)
	a, _ := neighbours(t)
	other := testConfig(float6)
	other.Instance = otherInstance
	gates, changes := []*Gate{a.arm(testConfig(float4)), a.arm(other)}, []*Changes{NewChanges(), NewChanges()}
	changes[0].Share(changes[1], NewBinder(other))
	eth0, f := a.index("eth0"), gates[1]
	look := func(i int) (err error) {
		a.in(func() { err = gates[i].CheckChanges(changes[i]) })
		return err
	}
	noted := func() []int {
		a.in(func() { changes[0].noteOrder(make(map[int]programOrder)) })
		links, _ := changes[1].take()
		return slices.Sorted(maps.Keys(links))
	}
	changes[0].Doubt() // the second gate was attached before the first one
	must(t, look(0))
	must(t, look(1))
	for _, c := range []struct {
		name string
		do   func()
		want []int
	}{
		{"nothing", func() {}, nil},
		{"attached and detached", func() {
			must(t, attachFirst(eth0, egress, f.pairs[1].programs[egress]))
			must(t, detach(eth0, egress, f.pairs[1].ids[egress]))
		}, nil},
		{"attached before the gate", func() { must(t, attachTCX(t, linkAt(eth0), ingress, bpflink.Head())) }, []int{eth0}},
		{"nothing since then", func() {}, []int{eth0}},
	} {
		a.in(c.do)
		if diff := cmp.Diff(c.want, noted()); diff != "" {
			t.Errorf("%s: noted (-want +got):\n%s", c.name, diff)
		}
	}
	for i := range 4 {
		changes[i%2].note(eth0, false)
		must(t, look(i%2))
	}
	if links := noted(); links != nil {
		t.Errorf("the gates are first again, and links %v are noted", links)
	}
	a.in(func() { must(t, detach(eth0, ingress, f.pairs[0].ids[ingress], f.pairs[1].ids[ingress])) })
	for range 2 {
		if diff := cmp.Diff([]int{eth0}, noted()); diff != "" {
			t.Errorf("detached: noted (-want +got):\n%s", diff)
		}
	}
}

func (h *host) index(link string) (index int) {
	h.t.Helper()
	h.in(func() { index = h.link(link).Attrs().Index })
	return index
}
