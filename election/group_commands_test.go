package election

import (
	"errors"
	"testing"
	"time"

	"github.com/vipd/vipd/test/tier"
)

func TestPauseAndFreezeCoverALaterGroup(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 3)
		if err := errors.Join(hosts[0].node.SetPaused(true), hosts[0].node.Orders.Freeze(t.Context())); err != nil {
			t.Fatal(err)
		}
		for _, h := range hosts {
			defer h.stopAll()
			h.configure("db")
		}
		db := awaitHolderOf(t, "db", hosts).in("db")
		time.Sleep(defaultDetect / 5)
		if !hosts[0].in("db").Paused() || hosts[1].in("db").Paused() {
			t.Error("exactly vm1 should be paused in the new group")
		}
		if f := db.Orders.Frozen(); f == nil || f.By != "vm1" {
			t.Errorf("the freeze of the new group is %v", f)
		}
		if err := errors.Join(hosts[0].in("db").SetPaused(false), db.Orders.Thaw(t.Context())); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if hosts[0].in("db").Paused() || db.Orders.Frozen() != nil || !hosts[0].node.Paused() || hosts[0].node.Orders.Frozen() == nil {
			t.Error("resume and thaw in the group should change the group, and nothing else")
		}
	})
}

// A dormant group runs on no host, so no command reaches it.
func TestADormantGroupWakesWithThePauseAndFreezeOfTheCluster(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 1, "db")
		h := hosts[0]
		defer func() { h.stopAll() }()
		for _, on := range []bool{true, false} {
			h.configure()
			await(t, "the group is dormant", func() bool { return h.node.Rests(h.node.Groups()[0]) })
			h.end()
			h.ended.Wait()
			freeze := h.node.Orders.Thaw
			if on {
				freeze = h.node.Orders.Freeze
			}
			if err := errors.Join(h.node.SetPaused(on), freeze(t.Context())); err != nil {
				t.Fatal(err)
			}
			h.configure("db")
			h = takePart(h.host)
			db := awaitHolderOf(t, "db", []*inGroups{h}).in("db")
			time.Sleep(2 * time.Second)
			if db.Paused() != on || (db.Orders.Frozen() != nil) != on {
				t.Errorf("paused %t, frozen %v; want both %t", db.Paused(), db.Orders.Frozen(), on)
			}
		}
	})
}

func TestPauseAndFreezeOfTheDefaultGroupLeaveRunningGroupsAlone(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 1, "db")
		h := hosts[0]
		defer h.stopAll()
		if err := errors.Join(h.node.SetPaused(true), h.node.Orders.Freeze(t.Context())); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		if db := h.in("db"); db.Paused() || db.Orders.Frozen() != nil {
			t.Errorf("paused %t, frozen %v", db.Paused(), db.Orders.Frozen())
		}
	})
}

// A cancelled removal may still be under way in a group. A group that became dormant then would lack that
// member, and nothing would add it again.
func TestAGroupDoesNotBecomeDormantDuringAChangeOfItsMembers(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 1, "db")
		h := hosts[0]
		defer h.stopAll()
		dormant := func() bool { return h.node.Rests(h.node.Groups()[0]) }
		_ = h.in("db").Membership.Change(t.Context(), func() error {
			h.configure()
			if time.Sleep(30 * time.Second); dormant() {
				t.Error("the group is dormant")
			}
			return nil
		})
		await(t, "the group is dormant after the change", dormant)
	})
}

// A dormant group replicates nothing. A host that had missed a change of its members might be unable to wake it.
func TestAGroupDoesNotBecomeDormantWhileAHostLacksItsLog(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 3, "db")
		defer func() {
			for _, h := range hosts {
				h.stopAll()
			}
		}()
		dormant := func() bool { return hosts[0].node.Rests(hosts[0].node.Groups()[0]) }
		hosts[2].end()
		hosts[2].ended.Wait()
		if err := awaitHolderOf(t, "db", hosts[:2]).in("db").replicator.Barrier(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, h := range hosts {
			h.configure()
		}
		if time.Sleep(30 * time.Second); dormant() {
			t.Error("the group is dormant")
		}
		hosts[2] = takePart(hosts[2].host)
		await(t, "the group is dormant once the host has caught up", dormant)
	})
}
