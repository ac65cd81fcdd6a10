package election

import (
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/fence/dirty"
)

// markDirty writes a record for h, and returns the log's.
func (h *host) markDirty(number uint64, item string) dirty.Record {
	h.t.Helper()
	log, _ := h.node.Dirty()
	self := log.Self()
	all, err := log.Write(h.t.Context(), &dirty.Record{Key: self.ID, Number: number, Writer: self, Runs: []dirty.Run{{Items: []string{item}}}})
	if err != nil || len(all) != 1 {
		h.t.Fatalf("got %+v, %v", all, err)
	}
	return all[0]
}

func TestDirtyRecordIgnoresAWriteWithoutAHigherNumber(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		for i, step := range []struct {
			number     uint64
			item, want string
		}{{1, "a", "a"}, {1, "b", "a"}, {2, "c", "c"}, {1, "d", "c"}} {
			if got := hosts[1].markDirty(step.number, step.item); got.Runs[0].Items[0] != step.want {
				t.Errorf("step %d: the log has %+v", i, got)
			}
		}
		if disputes := hosts[0].node.Claims.Disputes(); disputes != nil {
			t.Errorf("the record counts as a claim on VIPs: %v", disputes)
		}
		haltAll(t, hosts)
	})
}

func TestDirtyRecordOutlastsRemovalAndRecovery(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 4, defaultDetect)
		want := []dirty.Record{hosts[3].markDirty(1, "disk")}
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm4"); err != nil {
			t.Fatal(err)
		}
		haltAll(t, hosts)
		last := hosts[0]
		if _, err := last.recover("vm2", "vm3"); err != nil {
			t.Fatal(err)
		}
		last.start()
		await(t, "it holds", func() bool { return last.node.Lease().Held })
		log, _ := last.node.Dirty()
		if got, err := log.Write(t.Context(), nil); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
		haltAll(t, hosts[:1])
	})
}

func TestReservationsLeaveTheQuorum(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		_, members := hosts[0].node.Dirty()
		reserve := func(h *host, want error) {
			t.Helper()
			if err := members.Reserve(t.Context(), string(h.node.group.Self), time.Second); !errors.Is(err, want) {
				t.Errorf("to fence %s: got %v, want %v", h.cfg.Name, err, want)
			}
		}
		reserve(hosts[1], nil)
		reserve(hosts[2], dirty.ErrNeeded)
		w.isolate(hosts[1].cfg.Address.String(), true)
		time.Sleep(2 * time.Second)
		reserve(hosts[2], dirty.ErrNeeded)
		reserve(hosts[1], nil)
		haltAll(t, hosts)
	})
}

func TestClearingAHostCoversOnlyEarlierTerms(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect, func(h *host) { h.cfg.Fences = true })
		old, held := hosts[0].node, hosts[0].node.Lease().Term
		w.isolate(hosts[0].cfg.Address.String(), true)
		await(t, "another host holds", func() bool { return holder(hosts[1:]) != nil })
		next := holder(hosts[1:]).node
		_, members := next.Dirty()
		for _, term := range []uint64{held, next.Lease().Term} {
			err := members.Acquit(t.Context(), string(old.group.Self), term)
			c, failure := next.Holders.Claim(t.Context())
			listed := slices.ContainsFunc(members.Scope().Unreleased, func(id dirty.Identity) bool { return id.Name == "vm1" })
			if err = errors.Join(err, failure); err != nil || listed != (term == held) || listed != (len(c.Unfenced) == 1) {
				t.Errorf("after a proof from term %d, %+v are to be fenced (%v)", term, c.Unfenced, err)
			}
		}
		haltAll(t, hosts)
	})
}
