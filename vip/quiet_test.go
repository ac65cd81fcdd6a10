//go:build integration

package vip

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

const longLifetime = QuietExtension + 5*time.Second

// eventsDuring counts the events about addresses and routes that f causes in the kernel of h.
func (h *host) eventsDuring(f func()) (events int) {
	h.in(func() {
		socket, err := netstate.Subscribe(nil, unix.RTNLGRP_IPV4_IFADDR, unix.RTNLGRP_IPV6_IFADDR, unix.RTNLGRP_IPV4_ROUTE, unix.RTNLGRP_IPV6_ROUTE)
		must(h.t, err)
		defer socket.Close()
		f()
		must(h.t, socket.SetReadDeadline(time.Now().Add(100*time.Millisecond)))
		for buffer := make([]byte, maxMessageSize); ; events++ {
			if _, err := socket.Read(buffer); err != nil {
				return
			}
		}
	})
	return events
}

// quietHolder has bound two VIPs in subnets of their own for longLifetime, and the kernel has reported all of that.
func quietHolder(t *testing.T) (*host, *Binder, *Changes) {
	a, _ := neighbours(t)
	b := NewBinder(Config{Addresses: []Address{
		{Prefix: netip.MustParsePrefix("198.51.100.7/24"), Interface: "eth0"},
		{Prefix: netip.MustParsePrefix("2001:db8:1::7/64"), Interface: "eth0"},
	}})
	changes := NewChanges()
	if a.eventsDuring(func() { must(t, b.Renew(longLifetime, changes)) }) == 0 {
		t.Fatal("binding causes no event")
	}
	for a.eventsDuring(func() {}) > 0 { // IPv6 reports a new address from a work queue
	}
	return a, b, changes
}

func TestRenewalsOfALongLifetimeCauseNoEvents(t *testing.T) {
	a, b, changes := quietHolder(t)
	for _, c := range []struct {
		name  string
		renew func() error
	}{
		{"the next second", func() error { return b.Renew(longLifetime, changes) }},
		{"after a change", func() error { changes.Doubt(); return b.Renew(longLifetime, changes) }},
		{"before a restart", func() error { return b.Renew(longLifetime+3*time.Second, changes) }},
		{"in a new process", func() error { return NewBinder(b.Config()).Renew(longLifetime, changes) }},
	} {
		if events := a.eventsDuring(func() { must(t, c.renew()) }); events > 0 {
			t.Errorf("%s: %d events", c.name, events)
		}
	}
}

func TestRenewRenewsALongLifetimeAfterAMinute(t *testing.T) {
	a, b, changes := quietHolder(t)
	a.ip("address change 198.51.100.7/24 dev eth0 noprefixroute valid_lft 16 preferred_lft 16") // 59 s old
	changes.Doubt()
	renew := func() { must(t, b.Renew(longLifetime, changes)) }
	start := time.Now()
	for a.eventsDuring(renew) == 0 {
		if time.Since(start) > 10*time.Second {
			t.Fatalf("not renewed: %s", a.shown())
		}
	}
	if took := time.Since(start); took < 500*time.Millisecond {
		t.Errorf("renewed after %s, before the minute was over", took)
	}
	if left := a.present(b.Config())[0].ValidLft; left < 70 {
		t.Errorf("%d s are left after the renewal", left)
	}
}

func TestRenewRepairsAVIPWithALongLifetime(t *testing.T) {
	a, b, changes := quietHolder(t)
	state := func() string {
		a.in(func() { must(t, b.Renew(longLifetime, changes)) })
		return a.ip("address show dev eth0") + a.ip("route show") + a.ip("-6 route show")
	}
	a.ip("route del 2001:db8:1::/64")
	if got := state(); !strings.Contains(got, "2001:db8:1::/64 dev eth0 metric 16777216 expires 4sec") {
		t.Errorf("the route is not back with a short lifetime:\n%s", got)
	}
	a.ip("address del 198.51.100.7/24 dev eth0")
	if got := state(); !strings.Contains(got, "198.51.100.0/24") {
		t.Errorf("the VIP is not back with its route:\n%s", got)
	}
	a.ip("address change 2001:db8:1::7/64 dev eth0 nodad noprefixroute valid_lft forever")
	changes.Doubt()
	if got := state(); !strings.Contains(got, "2001:db8:1::7/64 scope global nodad deprecated dynamic") {
		t.Errorf("the VIP has no lifetime:\n%s", got)
	}
	a.in(func() { must(t, b.Unbind()) })
	if got := state(); !a.bound(b) {
		t.Errorf("the VIPs are not back after Unbind:\n%s", got)
	}
}
