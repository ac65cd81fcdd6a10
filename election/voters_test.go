package election

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// This file tests changes of the voters while a member cannot store them.

// joinAnother starts host number i, and joins it to the cluster of peer.
func joinAnother(t *testing.T, peer *host, i int) *host {
	t.Helper()
	h := newHost(t, peer.net, i, defaultDetect)
	h.start()
	if _, err := h.join(peer); err != nil {
		t.Errorf("the join fails: %v", err)
	}
	return h
}

func mustHalt(t *testing.T, h *host) {
	t.Helper()
	if err := h.halt(); err != nil {
		t.Fatal(err)
	}
}

func TestMemberThatHasMissedAReplacementElectsTheNewHost(t *testing.T) {
	t.Parallel()
	for name, absence := range map[string]struct{ begin, end func(*host) }{
		"its disk stalls": {func(h *host) { h.drive.hang("any") }, func(h *host) { h.drive.repair() }},
		"it is off":       {func(h *host) { mustHalt(h.t, h) }, (*host).start},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				_, hosts := form(t, 3, defaultDetect)
				absence.begin(hosts[2])
				vm4 := joinAnother(t, hosts[0], 4)
				if err := hosts[0].node.Joiner.Remove(t.Context(), "vm2"); err != nil {
					t.Errorf("the removal fails: %v", err)
				}
				mustHalt(t, hosts[0])
				_ = hosts[1].halt() // it may have learned of its removal
				absence.end(hosts[2])
				rest := []*host{hosts[2], vm4}
				defer haltAll(t, rest)
				awaitHolder(t, rest, rest)
			})
		})
	}
}

// No removal is needed for that: the new voter only has to have an entry that the others lack.
func TestMemberThatHasMissedAJoinElectsTheNewHost(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		mustHalt(t, hosts[2])
		vm4 := joinAnother(t, hosts[0], 4)
		w.part(hosts[0].cfg.Address.String(), hosts[1].cfg.Address.String(), true)
		write(hosts[0])
		mustHalt(t, hosts[0])
		hosts[2].start()
		rest := []*host{hosts[1], hosts[2], vm4}
		defer haltAll(t, rest)
		awaitHolder(t, rest, rest)
	})
}

func TestRemovalIsRefusedIfTheRemainingVotersCannotWrite(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		defer haltAll(t, hosts[:2])
		time.Sleep(3 * time.Second)
		joiner := hosts[0].node.Joiner
		hosts[2].drive.hang("any")
		for _, err := range []error{joiner.Removable(t.Context(), "vm2"), joiner.Remove(t.Context(), "vm2")} {
			if err == nil || !strings.Contains(err.Error(), "vm3") || hint.Of(err) == "" {
				t.Errorf("got %v, want a refusal that names vm3", err)
			}
		}
		if err := joiner.Remove(t.Context(), "vm3"); err != nil {
			t.Errorf("the member with the broken disk cannot be removed: %v", err)
		}
		hosts[2].drive.repair()
		_ = hosts[2].halt() // it may have learned of its removal
		mustKeepLease(t, hosts[0], 5*time.Second)
	})
}

// The log cannot advance here, and the removal is the only way to free it.
func TestOneOfTwoVotersCanBeRemovedWhileItsDiskStalls(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 2, defaultDetect)
		defer haltAll(t, hosts[:1])
		time.Sleep(3 * time.Second)
		hosts[1].drive.hang("any")
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm2"); err != nil {
			t.Error(err)
		}
		hosts[1].drive.repair()
		_ = hosts[1].halt() // it may have learned of its removal
		mustKeepLease(t, hosts[0], 5*time.Second)
	})
}
