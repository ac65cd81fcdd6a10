//go:build integration

package vip

import (
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
)

func (h *host) renew(b *Binder, changes *Changes) (err error) {
	h.in(func() { err = b.Renew(time.Minute, changes) })
	return err
}

func TestARenewalLooksAtTheLinksOnlyAfterAChange(t *testing.T) {
	a, _ := neighbours(t)
	b, changes := NewBinder(testConfig(float4)), NewChanges()
	must(t, a.renew(b, changes))
	a.in(func() { must(t, netlink.LinkSetDown(a.link("eth0"))) })
	must(t, a.renew(b, changes))
	changes.note(0, false)
	if err := a.renew(b, changes); err == nil || !strings.Contains(err.Error(), "the interface is down") {
		t.Errorf("after a change: %v", err)
	}
}

// TestARenewalThatFailsLooksAtTheLinks replaces the link before Watch hears of that.
func TestARenewalThatFailsLooksAtTheLinks(t *testing.T) {
	a, b := neighbours(t)
	binder, changes := NewBinder(testConfig(float4, float6)), NewChanges()
	must(t, a.renew(binder, changes))
	a.in(func() { must(t, netlink.LinkDel(a.link("eth0"))) })
	cable(a, b, "eth0")
	must(t, a.renew(binder, changes))
	if !a.bound(binder) {
		t.Error("the VIPs are not on the new link")
	}
}

func TestARenewalBringsBackWhatWasRemoved(t *testing.T) {
	a, _ := neighbours(t)
	b, changes := NewBinder(testConfig(float4, float6)), NewChanges()
	for range 3 {
		must(t, a.renew(b, changes))
		if !a.bound(b) {
			t.Fatal("not bound")
		}
		a.in(func() { must(t, b.Unbind()) })
	}
}

func TestStationsAreLookedUpOnlyAfterAChange(t *testing.T) {
	a, _ := neighbours(t)
	b, changes := NewBinder(testConfig(float4)), NewChanges()
	carrier := func() (has bool) {
		a.in(func() {
			stations, err := b.RecallStations(changes)
			must(t, err)
			has = stations[0].Carrier
		})
		return has
	}
	before := carrier()
	a.in(func() { must(t, netlink.LinkSetDown(a.link("eth0"))) })
	unnoticed := carrier()
	if changes.Doubt(); !before || !unnoticed || carrier() {
		t.Errorf("carrier at first %v, before the change is known %v, and afterwards %v", before, unnoticed, carrier())
	}
}
