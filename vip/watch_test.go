//go:build integration

package vip

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/vipd/vipd/test/testkit"
)

// watching runs Watch on the host until the test ends. It returns when Watch has subscribed.
func (h *host) watching() *Changes {
	h.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	changes := NewChanges()
	var done sync.WaitGroup
	done.Go(func() {
		h.in(func() {
			if err := Watch(ctx, changes, func() {}); err != nil {
				h.t.Errorf("watch: %v", err)
			}
		})
	})
	h.t.Cleanup(func() {
		cancel()
		done.Wait()
	})
	<-changes.Told()
	return changes
}

// calm waits until the kernel has told everything about a link that was just set up.
func calm(changed <-chan struct{}) {
	for {
		select {
		case <-changed:
		case <-time.After(200 * time.Millisecond):
			return
		}
	}
}

func TestWatchTellsWhatOthersChange(t *testing.T) {
	cfg := testConfig(float4, float6)
	for _, c := range []struct {
		name   string
		change func(*testing.T, netlink.Link) error
	}{
		{"address removed", func(t *testing.T, l netlink.Link) error { return NewBinder(cfg).Unbind() }},
		{"foreign address added", func(t *testing.T, l netlink.Link) error {
			return netlink.AddrAdd(l, &netlink.Addr{IPNet: netlink.NewIPNet([]byte{192, 0, 2, 77})})
		}},
		{"link down", func(t *testing.T, l netlink.Link) error { return netlink.LinkSetDown(l) }},
		{"link removed", func(t *testing.T, l netlink.Link) error { return netlink.LinkDel(l) }},
		{"link added", func(t *testing.T, l netlink.Link) error {
			return netlink.LinkAdd(&netlink.Bridge{Name: "br0"})
		}},
		{"filter removed", func(t *testing.T, l netlink.Link) error {
			return netlink.FilterDel(bpfFilter(t, l, ingress, 1, handle(cfg.Instance, 0), ""))
		}},
		{"clsact removed", func(t *testing.T, l netlink.Link) error { return netlink.QdiscDel(clsact(l)) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			a, _ := neighbours(t)
			a.older = true
			a.arm(cfg)
			a.bind(cfg)
			changed := a.watching().Told()
			calm(changed)
			a.in(func() { must(t, c.change(t, a.link("eth0"))) })
			told(t, changed)
		})
	}
}

func told(t *testing.T, changed <-chan struct{}) {
	t.Helper()
	select {
	case <-changed:
	case <-time.After(waitLimit):
		t.Error("nothing was told")
	}
}

// heardOf waits until a change of the link is noted. With gone, it waits for the note that an
// earlier link with the same index has gone; then everything that the kernel reported before is
// noted too.
func (h *host) heardOf(changes *Changes, link string, gone bool) {
	h.t.Helper()
	index := 0
	h.in(func() { index = h.link(link).Attrs().Index })
	testkit.Eventually(h.t, "a change of "+link+" is noted", func() bool {
		changes.mu.Lock()
		defer changes.mu.Unlock()
		was, noted := changes.links[index]
		return noted && was == gone
	})
}

func TestWatchTellsOfAnAddressThatComesAgain(t *testing.T) {
	a, _ := neighbours(t)
	cfg := testConfig(float4, float6)
	changed := a.watching().Told()
	for range 3 {
		calm(changed)
		a.bind(cfg)
		told(t, changed)
		calm(changed)
		a.in(func() { must(t, NewBinder(cfg).Unbind()) })
		told(t, changed)
	}
}

// TestOnlyTheLinksThatChangedAreLookedAt detaches the program of a link, which the kernel does not
// report. A change of another link must not make CheckChanges look at the first link.
func TestOnlyTheLinksThatChangedAreLookedAt(t *testing.T) {
	aboutTCX(t)
	a, b := neighbours(t)
	f := a.arm(testConfig(float4))
	changes := a.watching()
	look := func() (err error) {
		a.in(func() { err = f.CheckChanges(changes) })
		return err
	}
	cable(a, b, "eth1")
	a.heardOf(changes, "eth1", false)
	must(t, look())
	f.lastFullCheck = time.Now().Add(time.Hour)
	index := 0
	a.in(func() {
		index = a.link("eth0").Attrs().Index
		must(t, detach(index, ingress, f.pairs[0].ids[ingress]))
	})
	cable(a, b, "eth2")
	a.heardOf(changes, "eth2", false)
	must(t, look())
	a.expectGates([]string{"eth2"}, testConfig(float4))
	changes.note(index, false) // as WatchOrder does
	if err := look(); !strings.Contains(fmt.Sprint(err), "gate on eth0: the ingress program was removed") {
		t.Errorf("look at all programs: %v", err)
	}
	// A new link may have the index of a link that has gone. CheckChanges may look at the new link
	// before Watch hears that the old link has gone.
	a.in(func() {
		must(t, netlink.LinkDel(a.link("eth0")))
		must(t, netlink.LinkAdd(&netlink.Bridge{Name: "br0", Index: index}))
	})
	for range 2 {
		a.heardOf(changes, "br0", true)
		must(t, look())
		a.expectGates([]string{"br0"}, testConfig(float4))
		changes.note(index, true)
	}
}

// TestWatchIsSilentAboutRenewals, since the daemon would otherwise react to its own renewals for
// ever.
func TestWatchIsSilentAboutRenewals(t *testing.T) {
	a, _ := neighbours(t)
	cfg := testConfig(float4, float6)
	f := a.arm(cfg)
	a.bind(cfg)
	changed := a.watching().Told()
	testkit.Eventually(t, "nothing is told of ten renewals", func() bool { // a renewal within 10 ms looks like a new address
		calm(changed)
		for range 10 {
			a.bind(cfg)
			must(t, a.check(f))
		}
		select {
		case <-changed:
			return false
		case <-time.After(within(false)):
			return true
		}
	})
}
