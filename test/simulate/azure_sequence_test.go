package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/cloud/azure"
	"github.com/vipd/vipd/test/tier"
)

func TestScheduledEventIsNotIgnoredAfterAnEarlierOne(t *testing.T) {
	tier.Verify(t)
	for name, c := range map[string]struct {
		kind    string
		notice  time.Duration // 0: it has started
		pending bool          // a freeze with the usual notice is announced too
	}{
		"eviction":              {"Preempt", 30 * time.Second, false},
		"restart behind freeze": {"Reboot", 5 * time.Minute, true},
		"hardware failure":      {"Reboot", 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			onAzure(t, func(t *testing.T, w *world, cloud *cloud) {
				holder := w.serving(true)
				announce := func(id, kind string, notice time.Duration) {
					cloud.change(id, func(e *azure.Event) bool {
						*e = azure.Event{ID: id, Kind: kind, VMs: []string{"prod-" + holder.host.name}, NotBefore: time.Now().Add(notice).UTC(), Started: notice == 0}
						return true
					})
				}
				announce("a", "Freeze", 15*time.Minute)
				time.Sleep(15 * time.Second)
				cloud.change("a", func(*azure.Event) bool { return false })
				time.Sleep(5 * time.Second)
				if _, err := holder.node.Mover.Move(t.Context(), switchover.Move{Target: holder.host.name}); err != nil {
					t.Fatal(err)
				}
				if time.Sleep(10 * time.Second); w.serving(true) != holder {
					t.Fatal("the VIP has not returned")
				}
				if c.pending {
					announce("b", "Freeze", 15*time.Minute)
					cloud.change("b", func(e *azure.Event) bool { e.VMs = append(e.VMs, "database"); return true }) // nobody approves it
				}
				announce("c", c.kind, c.notice)
				if time.Sleep(15 * time.Second); w.serving(true) == holder {
					t.Error("the host still holds")
				}
			})
		})
	}
}

// The standbys are back from a freeze, which Azure goes on listing as started.
func TestEvictedHolderHandsOverToAStandbyWithAPastEvent(t *testing.T) {
	onAzure(t, func(t *testing.T, w *world, cloud *cloud) {
		holder := w.serving(true)
		announce := func(e azure.Event) { cloud.change(e.ID, func(listed *azure.Event) bool { *listed = e; return true }) }
		announce(azure.Event{ID: "a", Kind: "Freeze", VMs: []string{"prod-vm2", "prod-vm3"}, Started: true})
		time.Sleep(20 * time.Second)
		announce(azure.Event{ID: "b", Kind: "Preempt", VMs: []string{"prod-vm1"}, NotBefore: time.Now().Add(30 * time.Second).UTC()})
		before := w.moves(t)
		time.Sleep(25 * time.Second)
		if n := w.moves(t) - before; n != 1 || w.serving(true) == holder {
			t.Errorf("%d moves, and %s holds", n, name(w.serving(true)))
		}
	})
}
