//go:build integration

package lab

import (
	"strings"
	"testing"
	"time"
)

// ntpd binds no new address while events about addresses or routes keep coming.
func TestAHolderCausesNoAddressEvents(t *testing.T) {
	t.Parallel()
	f := newFiles(t, func(*Host) string {
		return `vip:
  interface: eth1
  addresses: [203.0.113.10/24, "2001:db8::10/64"]
  routes: ["default via 2001:db8::1 src 2001:db8::10 table 100"]
grace: 1s`
	})
	holder := f.holderOf()
	awaitRouting(t, holder, "src 2001:db8::10")
	f.edit(holder, "grace: 1s", "grace: 2s")
	events := make(chan string)
	go func() {
		r, _ := holder.Exec(t.Context(), "timeout", "4", "ip", "-oneline", "monitor", "address", "route")
		events <- r.Stdout + r.Stderr
	}()
	f.types(t, holder, 0, "reload")
	f.types(t, holder, 0, "restart")
	for line := range strings.Lines(<-events) {
		if !strings.Contains(line, "fe80::") { // the new interfaces get their own addresses meanwhile
			t.Errorf("event: %s", line)
		}
	}
}

// A routing daemon attracts traffic until the address is gone.
func TestARoutedVIPGoesSoonAfterItsDaemon(t *testing.T) {
	t.Parallel()
	f := newFiles(t, func(*Host) string { return "vip: {interface: lo, addresses: [42.159.241.126], announce: false}" })
	holder := f.holderOf()
	awaitVIP(t, []*Host{holder}, f.Floating)
	f.daemons[holder].Kill()
	gone := func() (bool, error) { return withVIP(t, []*Host{holder}, f.Floating) == nil, nil }
	if err := WaitFor(detect+5*time.Second, gone); err != nil {
		t.Error(err)
	}
}
