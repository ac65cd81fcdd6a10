package simulate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/tier"
)

const cloudVIP = "42.159.241.126"

// inCloud runs a test on a settled cluster whose provider needs 3 s for a move.
func inCloud(t *testing.T, p Profile, test func(t *testing.T, w *world, holder *host, standbys []*host)) {
	p.Cloud = true
	monitored(t, p, func(h *host) {
		h.world.provider.interval, h.world.provider.delay = 30*time.Second, 3*time.Second
	}, func(t *testing.T, w *world, holder *host) {
		if got := w.provider.target(cloudVIP); got != holder.name {
			t.Fatalf("the address points at %q, and %s holds", got, holder.name)
		}
		test(t, w, holder, slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h == holder }))
	})
}

// allReport checks whether each host has a diagnostic.
func allReport(t *testing.T, w *world, code diag.Code, want bool) {
	t.Helper()
	for _, h := range w.hosts {
		if s := h.status(t); diag.Has(s.Diagnostics, code) != want {
			t.Errorf("%s: want %s %t: %q", h.name, code, want, s.Warnings)
		}
	}
}

func transferTo(t *testing.T, h *host) (control.Moved, error) {
	return h.session().operators.Transfer(t.Context(), control.Transfer{Node: h.name})
}

func TestCloudRepairsALateCall(t *testing.T) {
	tier.Verify(t)
	for name, p := range map[string]Profile{
		"three hosts": {Nodes: 3}, "a witness in a store": {Nodes: 2, Stored: true}, "relay": {Nodes: 3, Relay: true}, "groups": {Nodes: 3, Groups: true},
	} {
		t.Run(name, func(t *testing.T) {
			inCloud(t, p, func(t *testing.T, w *world, holder *host, standbys []*host) {
				w.provider.apply(holder, cloudVIP, 2*time.Minute)
				if _, err := transferTo(t, standbys[0]); err != nil || w.provider.target(cloudVIP) != standbys[0].name {
					t.Fatalf("after the transfer the address points at %s: %v", w.provider.target(cloudVIP), err)
				}
				w.checkCloud()
				time.Sleep(3 * time.Second)
				allReport(t, w, diag.CloudStolen, true)
				if n := standbys[0].session().session.Scrape().Figures.Cloud; n.Thefts != 1 || n.Claims != 2 {
					t.Errorf("the counts: %+v", n)
				}
				time.Sleep(time.Minute)
				allReport(t, w, diag.CloudStolen, false)
			})
		})
	}
}

func TestCloudOutageMovesNothing(t *testing.T) {
	inCloud(t, Profile{Nodes: 3}, func(t *testing.T, w *world, holder *host, standbys []*host) {
		w.provider.set(callsFail, w.hosts...)
		time.Sleep(3 * time.Minute)
		allReport(t, w, diag.CloudUnreachable, true)
		if s := holder.status(t); w.answering() != holder || diag.AnyCritical(s.Diagnostics) {
			t.Errorf("during the outage: %q", s.Warnings)
		}
		if _, err := transferTo(t, standbys[0]); err == nil || !strings.Contains(err.Error(), "would not serve") || w.answering() != holder {
			t.Errorf("a transfer: %v", err)
		}
		if err := holder.session().operators.Pause(t.Context(), control.Target{}); err != nil { // as the hint says
			t.Error(err)
		}
		time.Sleep(3 * time.Minute)
		allReport(t, w, diag.CloudUnconfirmed, true)
		if status, _ := standbys[0].session().operators.Status(t.Context()); !hasOpenDowntime(status) {
			t.Errorf("the history has no downtime: %+v", status.Downtime)
		}
		w.provider.set("", w.hosts...)
		w.checkCloud()
		time.Sleep(3 * time.Second)
		if allReport(t, w, diag.CloudUnconfirmed, false); w.answering() != standbys[0] {
			t.Error("the VIP has moved")
		}
	})
}

func TestCloudHostThatCannotClaimHandsOver(t *testing.T) {
	tier.Verify(t)
	for _, fault := range []callFault{callsRefused, callsFail} {
		t.Run(string(fault), func(t *testing.T) {
			inCloud(t, Profile{Nodes: 3}, func(t *testing.T, w *world, holder *host, standbys []*host) {
				w.provider.set(fault, standbys...)
				if _, err := transferTo(t, standbys[0]); err == nil || strings.Contains(err.Error(), "would not serve") {
					t.Errorf("a transfer before the standbys have noticed: %v", err)
				}
				for end := time.Now().Add(3 * time.Minute); w.answering() != holder && time.Now().Before(end); {
					time.Sleep(time.Second)
				}
				if w.answering() != holder || w.provider.target(cloudVIP) != holder.name {
					t.Error("the VIP has not returned")
				}
				time.Sleep(2 * time.Minute)
				if allReport(t, w, diag.CloudNoAccess, true); holder.status(t).Failover.State != control.FailoverNotReady {
					t.Errorf("readiness: %+v", holder.status(t).Failover)
				}
			})
		})
	}
}

func TestCloudRefusalOfAllHostsBacksOff(t *testing.T) {
	tier.Verify(t)
	inCloud(t, Profile{Nodes: 3}, func(t *testing.T, w *world, holder *host, _ []*host) {
		w.provider.set(callsRefused, w.hosts...)
		w.provider.steal()
		time.Sleep(15 * time.Minute)
		before := holder.status(t).Lease.Term
		time.Sleep(5 * time.Minute)
		if s := holder.status(t); !diag.AnyCritical(s.Diagnostics) || s.Holder != nil && s.Holder.Term > before+6 {
			t.Errorf("term %d five minutes ago, and now %+v, %q", before, s.Holder, s.Warnings)
		}
	})
}

func TestCloudKeyIsRemovedAndAddedByReload(t *testing.T) {
	inCloud(t, Profile{Nodes: 3}, func(t *testing.T, w *world, holder *host, _ []*host) {
		edit := func(removed bool, hosts ...*host) {
			for _, h := range hosts {
				if h.edited.Store(removed); h.session().reload(t.Context()) != nil {
					t.Fatal("the reload has failed")
				}
			}
			time.Sleep(20 * time.Second)
		}
		edit(true, holder)
		allReport(t, w, diag.CloudUnconfirmed, true)
		w.provider.steal()
		edit(true, w.hosts...)
		if allReport(t, w, diag.CloudUnconfirmed, false); w.provider.target(cloudVIP) != "" {
			t.Error("a host without the key has claimed")
		}
		if edit(false, w.hosts...); w.answering() != holder || w.provider.target(cloudVIP) != holder.name {
			t.Errorf("the address points at %q", w.provider.target(cloudVIP))
		}
	})
}

// The holder of www gets the VIP of db, whose slow STOP hook delays the grant. Meanwhile db has the lease and no VIP.
func TestCloudIsNotClaimedByARemovedGroup(t *testing.T) {
	const third = "42.159.241.129"
	withCloud := func(h *host) { h.world.profile.Cloud = true }
	operated(t, layout{"": {third}, "db": {inside}, "www": {another}}, withCloud, func(t *testing.T, w *world) {
		holder, next := w.holderOf("www", another), layout{"": {third, another}, "www": {inside}}
		holder.takeOver(t, "db")
		time.Sleep(10 * time.Second)
		mustDeploy(t, next, w.others(holder)...)
		holder.in("db").scripts.notify.hangs.Store(int64(hookTimeout / 2))
		mustDeploy(t, next, holder)
		time.Sleep(time.Minute)
		if h := w.holderOf("www", inside); h == nil || w.provider.target(inside) != h.name || w.provider.target("the address of db") != "" {
			t.Errorf("the address points at %q, and the removed group's at %q", w.provider.target(inside), w.provider.target("the address of db"))
		}
	})
}
