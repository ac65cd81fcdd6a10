//go:build integration

package vip

import (
	"testing"

	"github.com/vishvananda/netlink"
)

func TestRemoveFilterAcceptsOneThatIsGone(t *testing.T) {
	a, _ := neighbours(t)
	a.arm(testConfig(float4))
	a.in(func() {
		filters, err := filtersOn(linkAt(loopback), ingress)
		if must(t, err); len(filters) == 0 {
			t.Fatal("the gate has no filter on lo")
		}
		for range 2 {
			must(t, removeFilter(filters[0].(*netlink.BpfFilter)))
		}
	})
}
